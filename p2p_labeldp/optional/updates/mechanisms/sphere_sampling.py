"""Samples vectors on a sphere around a given direction u: first a cosine, then a vector with that cosine.

A vector V that is uniform on a cap or on its complement is T u + sqrt(1 - T^2) W. Here T = <V, u> is distributed as the
cosine of a uniform unit vector, restricted to one side of the cap's threshold gamma, and W is a uniform unit vector
orthogonal to u. The samplers have the right distribution for every dimension and threshold and accept at least half of
their proposals. Inner products and norms are calculated in float64.
"""

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp.optional.updates.mechanisms.norms import CHUNK, Measured, Vector, batch_size
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import Cap

Side = npt.NDArray[np.bool_]

TAIL = 0.613
"""Threshold, in standard deviations, above which proposals come from the tail instead of a folded Gaussian.

On either side, at least half of the proposals are then accepted.
"""


def draw_cosines(c: Cap, off: Side, rng: np.random.Generator) -> tuple[Vector, Vector]:
    """Draws the cosine T between a cap's centre and a uniform unit vector inside or outside the cap.

    ``off`` says whether each draw lies outside the cap, shape (n,). Returns T and sqrt(1 - T^2), each of shape (n,).
    The second stays precise where T rounds to 1.
    """
    cosine = np.where(off, -1.0, 1.0)
    sine = np.zeros(off.size)
    pending = np.arange(off.size if c.dimension > 1 else 0)
    while pending.size:
        proposed_cosine, proposed_sine, accepted = _propose_cosines(c, off[pending], rng)
        done = pending[accepted]
        cosine[done] = proposed_cosine[accepted]
        sine[done] = proposed_sine[accepted]
        pending = pending[~accepted]
    return cosine, sine


def _propose_cosines(c: Cap, off: Side, rng: np.random.Generator) -> tuple[Vector, Vector, Side]:
    """Runs one step of rejection sampling for ``draw_cosines``. Returns cosines, sines, and which are accepted.

    Let gamma be the cap's threshold, a = (d-1)/2, and U uniform on (0, 1]. Inside a cap with gamma sqrt(d) >= 0.613,
    the proposed cosine T solves 1 - T^2 = (1 - gamma^2) U^(1/a) and has a density proportional to t (1-t^2)^(a-1) on
    [gamma, 1]. Acceptance with probability gamma/T leaves (1-t^2)^(a-1). Otherwise the proposal is the cosine of a
    Gaussian vector, with its sign removed for the cap, and is accepted if it is on the right side of gamma.
    """
    a = 0.5 * (c.dimension - 1)
    cosine = np.empty(off.size)
    sine = np.empty(off.size)
    accepted = np.empty(off.size, dtype=np.bool_)
    tail = ~off if c.gamma * math.sqrt(c.dimension) >= TAIL else np.zeros(off.size, dtype=np.bool_)
    tail_count = int(tail.sum())
    if tail_count:
        log_gaps = c.log_gap + np.log1p(-rng.random(tail_count)) / a
        t = np.sqrt(-np.expm1(log_gaps))
        cosine[tail] = t
        sine[tail] = np.exp(0.5 * log_gaps)
        accepted[tail] = rng.random(tail_count) * t <= c.gamma
    if tail_count < off.size:
        side = off[~tail]
        z = rng.standard_normal(side.size)
        rest = rng.chisquare(c.dimension - 1, side.size)
        length = np.sqrt(z * z + rest)
        t = np.where(side, z, np.abs(z)) / length
        cosine[~tail] = t
        sine[~tail] = np.sqrt(rest) / length
        accepted[~tail] = (t >= c.gamma) != side
    return cosine, sine, accepted


def place(measured: Measured, along: float, across: float | None, scale: float, rng: np.random.Generator) -> Vector:
    """Returns a random vector with the given components along and across the direction u of ``measured``.

    The vector is scale (along u + across W), for a uniform unit vector W orthogonal to u. If ``across`` is None, the
    orthogonal part is a standard Gaussian vector instead of ``across W``. If the norm is 0, u is uniform.

    The function passes over one array of Gaussians x twice, chunk by chunk. While x is drawn, <x, u> and |x|^2 are
    summed. The result, x - <x, u> u with the right length plus the part along u, is then one linear combination of x
    and u.
    """
    values = measured.values
    norm = measured.norm
    out = np.empty(values.size)
    inner = squares = 0.0
    for start in range(0, out.size, CHUNK):
        window = slice(start, start + CHUNK)
        x = rng.standard_normal(out=out[window])
        inner += float(np.dot(x, values[window].astype(np.float64, copy=False)))
        squares += float(np.dot(x, x))
    if norm == 0.0:
        if across is None:
            across = math.sqrt(rng.chisquare(out.size - 1)) if out.size > 1 else 0.0
        out *= scale * math.hypot(along, across) / math.sqrt(squares)
        return out
    if out.size == 1:
        return values.astype(np.float64) * (scale * along / norm)
    inner /= norm
    stretch = scale
    if across is not None:
        # In few dimensions x can be almost parallel to u. The difference of squares is then imprecise, so subtract the
        # vectors instead.
        while squares - inner * inner < 0.01 * squares:
            out -= np.multiply(values, inner / norm, dtype=np.float64)
            inner = float(np.dot(out, values.astype(np.float64))) / norm
            squares = float(np.dot(out, out))
        stretch *= across / math.sqrt(squares - inner * inner)
    shift = (scale * along - stretch * inner) / norm
    buffer = np.empty(min(CHUNK, out.size))
    for start in range(0, out.size, CHUNK):
        x = out[start : start + CHUNK]
        part = np.multiply(values[start : start + CHUNK], shift, out=buffer[: x.size], dtype=np.float64)
        x *= stretch
        x += part
    return out


def place_rows(units: Vector, along: Vector, across: Vector | None, scale: float, rng: np.random.Generator) -> Vector:
    """Does the same as ``place`` for many unit rows, shape (n, d). A row of zeros gets a uniform direction."""
    out = np.empty_like(units)
    count, dimension = units.shape
    rows = batch_size(dimension)
    for start in range(0, count, rows):
        block = slice(start, start + rows)
        u = units[block]
        t = along[block]
        x = rng.standard_normal(u.shape)
        is_zero = ~u.any(axis=1)
        if across is not None:
            s = across[block]
        elif dimension > 1:
            s = np.sqrt(rng.chisquare(dimension - 1, len(u)))
        else:
            s = np.zeros(len(u))
        s = np.where(is_zero, np.hypot(s, t), s)
        t = np.where(is_zero, 0.0, t)
        if dimension > 1:
            for _ in range(2):  # the second pass removes rounding errors along u
                x -= np.einsum("ij,ij->i", x, u)[:, None] * u
        length = np.sqrt(np.einsum("ij,ij->i", x, x))
        out[block] = scale * (t[:, None] * u + (s / length)[:, None] * x)
    return out
