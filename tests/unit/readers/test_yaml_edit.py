"""Changes of `spec.images` in the text of a manifest."""

import pytest

from sealcluster.readers.yaml_edit import with_images_changed

HEAD = "kind: SealCluster\nspec:\n  images:\n"
CHANGE = {0: {"ref": "k:v1.10", "recipe": 3}}


@pytest.mark.parametrize("end", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("before", "after"),
    [
        (HEAD + "  - ref: k:v1.9  # k:v1.9\n    name: k\n", HEAD + "  - ref: k:v1.10  # k:v1.9\n    recipe: 3\n    name: k\n"),
        (HEAD + "  - name: k\n    ref: 'k:v1.9'", HEAD + "  - name: k\n    ref: 'k:v1.10'\n    recipe: 3"),
        (HEAD + "  - ref: >-\n      k:v1.9\n    name: k\n", HEAD + "  - ref: >-\n      k:v1.10\n    recipe: 3\n    name: k\n"),
        (HEAD + '  - {name: "ä😀", ref: "k:v1.9"}\n', HEAD + '  - {name: "ä😀", ref: "k:v1.10", recipe: 3}\n'),
        (HEAD + "  - {recipe: 12, ref: &a 'k:v1.9'}\n", HEAD + "  - {recipe: 3, ref: &a 'k:v1.10'}\n"),
        (
            '\ufeff{"kind": "List", "items": [{"kind": "SealCluster", "spec": {"images": [{"ref": "k:v1.9"}]}}]}',
            '\ufeff{"kind": "List", "items": [{"kind": "SealCluster", "spec": {"images": [{"ref": "k:v1.10", "recipe": 3}]}}]}',
        ),
        (
            "kind: Secret\ndata: {ref: 'k:v1.9'}\n---\n---\n\ufeff" + HEAD + "  - ref: k:v1.9\n",
            "kind: Secret\ndata: {ref: 'k:v1.9'}\n---\n---\n\ufeff" + HEAD + "  - ref: k:v1.10\n    recipe: 3\n",
        ),
    ],
)
def test_only_the_fields_change_in_the_style_of_the_file(before, after, end):
    assert with_images_changed(before.replace("\n", end).encode(), CHANGE).decode() == after.replace("\n", end)


@pytest.mark.parametrize("entry", ["- {ref: &a 'k:v1.9', env: {OLD: *a}}", "- <<: {ref: 'k:v1.9'}", '- ref: "k:v1\\x2e9"'])
def test_a_value_that_cannot_be_changed_alone_is_refused(entry):
    with pytest.raises(ValueError, match="shared by an anchor, or is not written plainly"):
        with_images_changed(f"{HEAD}  {entry}\n".encode(), CHANGE)


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32-be"])
def test_the_file_keeps_its_byte_order(encoding):
    before = f"\ufeff{HEAD}  - ref: k:v1.9\n"
    assert with_images_changed(before.encode(encoding), {0: {"ref": "k:v1.10"}}) == before.replace("v1.9", "v1.10").encode(encoding)
