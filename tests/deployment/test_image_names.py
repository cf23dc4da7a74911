"""``deploy`` takes every name of an image, and placeholders for one."""

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.deployment import image_names
from p2p_labeldp.errors import ConfigurationError

DIGEST = f"sha256:{'ab' * 32}"


@pytest.mark.parametrize(
    "image",
    ["a", "p2p_labeldp:V1.0-rc", "Registry.example:5000/team/a__b:1", f"a@{DIGEST}", f"[::1]:5000/a:1@{DIGEST}"],
)
def test_a_name_can_have_a_registry_a_tag_and_a_digest(image):
    assert image_names.check(image, field="--image") is None


@pytest.mark.parametrize("image", ["$IMAGE", "registry.example/a:${TAG:-1}", "{{ .Values.image }}"])
def test_a_variable_is_left_for_compose_to_replace(image):
    assert image_names.check(image, field="--image") is None


@pytest.mark.parametrize("image", ["IMAGE_PLACEHOLDER", "<image>", "ko://a/b", " a", "a:", "a:1:2", "a@sha256:1", "$"])
def test_any_other_text_can_be_a_placeholder_and_gets_a_warning(image):
    with pytest.warns(UserWarning, match="^--image: .* is written as it is; unless you replace it later"):
        image_names.check(image, field="--image")


@pytest.mark.slow
def test_an_empty_image_of_the_shards_means_that_of_the_learner(tmp_path):
    options = ["--peers", "24", "--shards", "4", "--image", "own", "--shard-image", "", "--out", str(tmp_path / "out")]
    assert main(["deploy", "compose", "iris", *options]) == 0
    assert (tmp_path / "out" / "compose.yaml").read_text().count("image: own") == 5


@pytest.mark.parametrize("image", ["", " "])
def test_an_empty_text_is_refused(image):
    with pytest.raises(ConfigurationError, match=r"^--image: .* given; an image such as"):
        image_names.check(image, field="--image")


@pytest.mark.parametrize("option", ["--image", "--shard-image"])
@pytest.mark.parametrize("kind", ["compose", "k8s"])
def test_the_commands_refuse_it_before_they_write(kind, option, tmp_path, capsys):
    sizes = ["--peers", "24", "--shards", "4"]
    assert main(["deploy", kind, "iris", *sizes, option, "https://a.example/b:1", "--out", str(tmp_path)]) == 2
    assert f"{option}: 'https://a.example/b:1' given; the name of an image has no https://" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []
