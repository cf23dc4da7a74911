"""Description of a study, as its coordinator (the *office*) writes it in a TOML file."""

import ipaddress
import math
import reprlib
from collections.abc import Collection
from datetime import UTC, date, datetime, time
from typing import Annotated

import msgspec
from msgspec import Meta

from p2p_labeldp.config.sections import LearnerMethod, ModelName
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.optional.sites.limits import MAX_CLUSTERS, MAX_FEATURES, MAX_ROWS, MAX_SITES
from p2p_labeldp.runtime.address import parse_place
from p2p_labeldp.user_io.wording import printable

PULSES_A_PHASE = 10
LONGEST_PULSE_SECONDS = 15.0
PLANNED_SIZES = 45  # sizes above the minimum that are each planned for; sites check the real size

Name = Annotated[str, Meta(min_length=1, max_length=80)]


class Part(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Base class of the TOML tables in a study's description."""


class Service(Part, frozen=True, kw_only=True):
    """Address, id and operator of a study's learner or of a relay."""

    address: Annotated[str, Meta(max_length=300)]
    """``https://HOST:PORT`` or ``http://HOST:PORT``."""
    id: Annotated[str, Meta(max_length=300)]
    """Id that ``keygen`` printed, or the path of a file with this id, relative to the study's description."""
    run_by: Name
    """Organisation that runs the service. Sites use this name to judge whether learner and relay could collude."""

    def __post_init__(self) -> None:
        if not self.address.startswith(("https://", "http://")):
            raise ConfigurationError(
                f"{self.address!r} given; https://HOST:PORT or http://HOST:PORT is needed", field="address"
            )
        self.place()
        _check_names([self.run_by], "run_by")

    @property
    def secure(self) -> bool:
        """Whether connections use TLS."""
        return self.address.startswith("https")

    def place(self) -> tuple[str, int]:
        """Returns host and port."""
        return parse_place(self.address.partition("://")[2])


class Feature(Part, frozen=True, kw_only=True):
    """A public column of numbers that every site has."""

    range: tuple[float, float]
    """Smallest and largest value. A value outside it is refused, because it usually has another unit."""
    unit: Annotated[str, Meta(max_length=80)] = ""
    """Unit of the values. A cell with another unit is refused."""
    missing: float | None = None
    """Value for empty cells. By default empty cells are refused."""


class Start(Part, frozen=True, kw_only=True):
    """Rule by which a round starts."""

    enough: int
    """A round starts as soon as this many sites are present and reach each other."""
    least: Annotated[int, Meta(ge=3)]
    """Minimum number of sites that must have rows in a roster."""
    latest: Annotated[tuple[Annotated[datetime, Meta(tz=True)], ...], Meta(max_length=100)] = ()
    """Times at which a round also starts if only ``least`` sites are present."""


class StudyClusters(Part, frozen=True, kw_only=True):
    """Public clusters of similar rows."""

    count: Annotated[int, Meta(ge=1, le=MAX_CLUSTERS)] = 1
    """Number of clusters. With one cluster, the model learns only how common each class is."""
    table: str | None = None
    """Table of public features that ``invite`` fits the clusters to, relative to the description. It is needed for
    more than one cluster."""
    minimum_size: Annotated[int, Meta(ge=0)] = 0
    """Minimum number of rows in a roster; ``start.least`` applies if it is larger. The delta of the guarantee is 1
    divided by the square of the minimum. Raise it if the sites have many rows, because larger rosters need less noise.
    """


class Study(Part, frozen=True, kw_only=True):
    """Everything that the parties of a study agree on."""

    title: Name
    """Name of the study."""
    sites: Annotated[tuple[Name, ...], Meta(min_length=3, max_length=MAX_SITES)]
    """Names of the sites that are invited."""
    label: Name
    """Name of the private column."""
    classes: tuple[Name, ...]
    """Possible values of the label."""
    features: Annotated[dict[Name, Feature], Meta(min_length=1, max_length=MAX_FEATURES)]
    """The public columns by their names. They must hold numbers."""
    last_day: date
    """No round starts after this day (UTC)."""
    start: Start
    learner: Service
    relays: Annotated[tuple[Service, ...], Meta(max_length=2)] = ()
    """List of the relays, each with the same keys as ``learner``."""
    epsilon: Annotated[float, Meta(ge=0.01, le=20)] = 1.0
    """Target epsilon against the learner alone, for all attempts together."""
    attempts: Annotated[int, Meta(ge=1, le=5)] = 3
    """Maximum number of rounds in which a label is exchanged. Only one has reports."""
    tolerated_loss: Annotated[float, Meta(ge=0, le=0.25)] = 0.05
    """Fraction of a cluster's rows whose sites may drop out of a round. A round survives the loss of a site only if
    that site has at most this fraction of the rows in every cluster."""
    max_rows: Annotated[int, Meta(ge=1, le=MAX_ROWS)] = 1
    """Maximum number of rows of one site."""
    clusters: StudyClusters = StudyClusters()
    model: ModelName = "logistic_regression"
    """As ``learner.model`` in a configuration."""
    method: LearnerMethod | None = None
    """As ``learner.method`` in a configuration, except ``corrected``. The default is that of a user's table."""
    networks: Annotated[tuple[str, ...], Meta(max_length=MAX_SITES)] = ()
    """Private networks in which sites may be called, such as ``10.8.0.0/16``. Default: only public addresses."""
    phase_seconds: Annotated[float, Meta(gt=0, le=3600)] = 600.0
    """Time for which a round waits for a missing site, at least 1.6. After three times as long, it is aborted."""

    def __post_init__(self) -> None:
        _check_names([self.title], "title")
        _check_names(self.sites, "sites")
        _check_names(self.classes, "classes")
        _check_names([*self.features, self.label], "features and label")
        with renaming_field({"label space": "classes"}):
            LabelSpace(classes=self.classes)
        if self.method == "corrected":
            raise ConfigurationError("'corrected' given, but a study has no such loss; use 'plain'", field="method")
        if not self.start.least <= self.start.enough <= len(self.sites):
            allowed = f"start.least ({self.start.least}) to the number of sites ({len(self.sites)})"
            raise ConfigurationError(f"{self.start.enough} given; it must be {allowed}", field="start.enough")
        if self.minimum_size > self.most_rows:
            raise ConfigurationError(
                f"{self.minimum_size} given, but all sites together have at most {self.most_rows} rows; raise max_rows",
                field="clusters.minimum_size",
            )
        if self.clusters.count > 1 and self.clusters.table is None:
            raise ConfigurationError("missing; name a table of public features", field="clusters.table")
        for name, feature in self.features.items():
            low, high = feature.range
            if not 0 < high - low < math.inf or not (feature.missing is None or low <= feature.missing <= high):
                raise ConfigurationError(
                    f"{list(feature.range)} given; [low, high] must be increasing, and include the value of `missing`",
                    field=f"features.{name}.range",
                )
        for network in self.networks:
            try:
                ipaddress.ip_network(network)
            except ValueError as exc:
                raise ConfigurationError(
                    f"{reprlib.repr(network)} given; a network such as 10.8.0.0/16 is needed", field="networks"
                ) from exc

    @property
    def minimum_size(self) -> int:
        """Minimum number of members of a roster."""
        return max(self.start.least, self.clusters.minimum_size)

    @property
    def most_rows(self) -> int:
        """Maximum number of members of a roster: all rows of all sites."""
        return len(self.sites) * self.max_rows

    @property
    def planned_sizes(self) -> range:
        """Sizes of rosters for which the study's flip probability is chosen."""
        return range(self.minimum_size, min(self.minimum_size + PLANNED_SIZES, self.most_rows) + 1)

    @property
    def pulse(self) -> float:
        """Seconds between two heartbeats that a site sends to the learner."""
        return min(self.phase_seconds / PULSES_A_PHASE, LONGEST_PULSE_SECONDS)

    @property
    def last_start(self) -> float:
        """Latest time at which a round can start: the end of ``last_day`` (UTC), in Unix seconds."""
        return datetime.combine(self.last_day, time.max, UTC).timestamp()

    @property
    def end(self) -> float:
        """Time at which all parties give up an unfinished round, in Unix seconds: one day after ``last_start``."""
        return self.last_start + 86_400

    def may_call(self, ip: str) -> bool:
        """Returns whether the IP address is public or in ``networks``, so that a site may be called there.

        Without this check, a malicious site could make other sites scan their own private networks (server-side request
        forgery).
        """
        address = ipaddress.ip_address(ip)
        address = getattr(address, "ipv4_mapped", None) or address
        # IPv6 outside 2000::/3 is "reserved", which includes the prefix that gateways translate to IPv4.
        public = address.is_global and not address.is_multicast and not address.is_reserved
        public = public and not getattr(address, "is_site_local", False) and not getattr(address, "sixtofour", None)
        return public or any(address in ipaddress.ip_network(network) for network in self.networks)


def _check_names(names: Collection[str], field: str) -> None:
    seen = set()
    for name in names:
        if printable(name) != name or name != name.strip():
            raise ConfigurationError(f"{name!r} given; remove control characters and outer spaces", field=field)
        if name.casefold() in seen:
            raise ConfigurationError(f"{name!r} is given twice; give each name once", field=field)
        seen.add(name.casefold())
