"""Saves a real learner's reports before it computes anything from them.

Peers have spent their labels on these reports, and their features are untrusted input to the training. So a fault in
the training, or in any figure of the result, must leave them in a file that their user can read.
"""

import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.results import noisy_table
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.user_io.wording import counted


@dataclass(slots=True)
class SavedReports:
    """The reports of a round that is over, and the ``file`` that has them, if one does.

    The round ``is_kept`` if it is in a state file, from which a restarted learner concludes it again.
    """

    noisy: NoisyReports
    classes: Sequence[str]
    is_kept: bool
    file: Path | None = None

    def write(self, out: RunDirectory | None) -> None:
        """Writes them into ``out``, if it can. A full disk is dealt with when the whole result is saved."""
        if out is not None and len(self.noisy.labels):
            with suppress(OSError):
                out.write_reports(self.noisy, self.classes)
                self.file = out.path / noisy_table.NAME

    @contextmanager
    def named_on_failure(self) -> Iterator[None]:
        """Turns a fault of the block into a ``LabelDPError`` that says where the reports are.

        If they are in no file yet, it writes one into the temporary directory. An ``OSError`` passes, because it has
        its own remedy.
        """
        try:
            yield
        except OSError:
            raise
        except Exception as exc:
            if self.file is None and len(self.noisy.labels):
                with suppress(OSError):
                    self.write(RunDirectory(Path(tempfile.mkdtemp(prefix="p2p-labeldp-"))))
            raise LabelDPError(self._message(exc)) from exc

    def _message(self, error: Exception) -> str:
        cause = f"{type(error).__name__}: {error}".partition("\n")[0].rstrip(".: ")
        sentences = [f"no result could be computed from the reports: {cause}"]
        if self.file is not None:
            reports = counted(len(self.noisy.labels), "report")
            sentences.append(f"The file {str(self.file.absolute())!r} has the {reports}")
        if self.is_kept:
            sentences.append("The round is kept: repair the fault, and start the learner again")
        return ". ".join(sentences)
