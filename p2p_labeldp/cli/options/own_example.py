"""Reads a peer's own example: the argument EXAMPLE of `peer`, or an entry in the file of `shard`."""

from collections.abc import Sequence

from p2p_labeldp.data.labels import NO_LABEL, Example, LabelSpace
from p2p_labeldp.data.user_tables.own_row import OwnRow
from p2p_labeldp.deployment import example_file
from p2p_labeldp.deployment.example_file import class_named
from p2p_labeldp.deployment.shard import ShardContent
from p2p_labeldp.errors import ConfigurationError


def example_and_row(
    file: str, label_space: LabelSpace, *, label_id: str, keep: Sequence[str]
) -> tuple[Example, OwnRow]:
    """Reads the owner's file. The features of the example are settled later, from the row."""
    features, label = example_file.read(file, field="EXAMPLE", allows_null=True)
    if isinstance(features, dict):
        row = OwnRow.of(features.values(), features, is_raw=True, keep=keep)
    else:
        row = OwnRow.of(features, keep=keep)
    content = ShardContent(features=list(row.numbers), label=label)
    return example_of(content, label_space, label_id=label_id, whose=f"in {file!r}", field="EXAMPLE"), row


def example_of(content: ShardContent, label_space: LabelSpace, *, label_id: str, whose: str, field: str) -> Example:
    """Returns the example of a file's content. An error says ``whose`` label is wrong, and never the label."""
    if content.label is None:
        return Example(features=tuple(content.features), label=NO_LABEL, label_id=label_id)
    if (label := class_named(content.label, label_space.classes)) is None:
        raise ConfigurationError(
            f"the label {whose} is not a class of this round; it must be one of {', '.join(label_space.classes)}",
            field=field,
        )
    return Example(features=tuple(content.features), label=label_space.classes.index(label), label_id=label_id)
