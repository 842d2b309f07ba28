"""The mirror setting."""

from pathlib import Path

import pytest

from sealcluster.images.errors import InvalidReference
from sealcluster.images.mirror import Mirror, Server
from sealcluster.images.settings import ImageSettings


def test_one_source_has_its_own_server_and_all_others_share_one() -> None:
    mirror = Mirror.parse(["https://me:s%40fe@Files.example/raw/, registry.k8s.io=http://10.0.0.5:5000/k8s", "site.tar"])
    assert mirror.server("dl.k8s.io") == Server("https", "files.example", "raw/dl.k8s.io/", ("me", "s@fe"))
    assert mirror.server("registry.k8s.io") == Server("http", "10.0.0.5:5000", "k8s/")
    assert mirror.server("registry.example:5000") is None
    assert (mirror.archives, mirror.plain_http) == (("site.tar",), ("10.0.0.5:5000",))
    assert "s@fe" not in repr(mirror)


@pytest.mark.parametrize(
    "entry", ["files.example", "ftp://u:s3cret@a", "http://", "http://u:s3cret@a:port", "https://a/?s3cret", "a=b", "http://a/ä"]
)
def test_a_bad_entry_is_refused_without_quoting_it(entry: str) -> None:
    with pytest.raises(InvalidReference, match="the mirror setting") as raised:
        Mirror.parse([entry])
    assert "s3cret" not in raised.value.message
    assert "HOST=URL" in raised.value.remedy


def test_no_test_reaches_the_real_sources() -> None:
    assert ImageSettings(Path()).mirror.server("dl.k8s.io").host == "127.0.0.1:1"
