"""Registry credentials from dockerconfigjson Secrets."""

import base64

import pytest

from sealcluster.core.errors import TerminalError
from sealcluster.kube.secret_data import registry_auths


def auths(text: str) -> dict[str, tuple[str, str]]:
    return registry_auths([("Secret x/y", {".dockerconfigjson": text.encode()})])


def test_both_forms_of_credentials_in_a_docker_config_are_read() -> None:
    encoded = base64.b64encode(b"user:pa:ss").decode()
    text = f'{{"auths": {{"a.example": {{"auth": "{encoded}"}}, "b.example": {{"username": "u", "password": "p"}}}}}}'
    assert auths(text) == {"a.example": ("user", "pa:ss"), "b.example": ("u", "p")}


@pytest.mark.parametrize(
    "text",
    [
        "",
        "{}",
        "[]",
        '{"auths": []}',
        '{"auths": {"a": 1}}',
        '{"auths": {"a": {"auth": "s3cret!"}}}',
        '{"auths": {"a": {"username": ["s3cret"], "password": "p"}}}',
        '{"auths": {"a": {"username": "u", "password": 5}}}',
        '{"auths": {"a": {"username": "u", "password": "s3cret\\ud800"}}}',
    ],
)
def test_a_bad_docker_config_names_the_secret_and_shows_nothing(text: str) -> None:
    with pytest.raises(TerminalError, match="Secret x/y") as caught:
        auths(text)
    assert "s3cret" not in str(caught.value)
