"""The released reader of an example file. Unlike ``unused_functions``, it works in a peer's small installation."""

from p2p_labeldp.cli.options.own_example import example_of
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.deployment.shard import read_content


def read_example(file: str, label_space: LabelSpace, *, label_id: str) -> Example:
    """Reads one example with a list of features from a JSON file. Errors never contain the label.

    ``label_id`` names the example. The path is not used as its name, because one file can have several paths.
    """
    content = read_content(file, field="EXAMPLE")
    return example_of(content, label_space, label_id=label_id, whose=f"in {file!r}", field="EXAMPLE")
