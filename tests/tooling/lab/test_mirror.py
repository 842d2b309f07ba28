"""The mirror's server answers as upstream's download sites and registries do."""

import http.client
import json
from urllib.parse import urlsplit

import pytest

from sealab.errors import LabError
from sealab.mirror import images, prepare
from sealab.mirror.process import start
from sealab.oci import Entry, Settings

RELEASE = "/github.com/org/tool/releases/download/v1/tool"
PAUSE = "/v2/registry.k8s.io/pause"
LIST = "application/vnd.docker.distribution.manifest.list.v2+json"


@pytest.fixture(scope="module")
def get(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mirror")
    file = folder / f"files{RELEASE}"
    file.parent.mkdir(parents=True)
    file.write_bytes(b"0123456789")
    images._publish(folder, "registry.k8s.io/pause", "3.10", lambda packer: packer.pack(Settings(), [Entry("pause", b"x")]), ())
    mirror = start([folder / "empty", folder], "127.0.0.1", 0, folder / "log")
    connection = http.client.HTTPConnection(urlsplit(mirror.url).netloc, timeout=60)

    def ask(path, **headers):
        connection.request("GET", path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read(), answer.headers

    yield ask
    connection.close()
    mirror.stop()


def test_a_release_file_is_redirected_and_served_in_ranges(get):
    status, _, headers = get(RELEASE)
    assert status == 302
    place = headers["Location"]
    assert get(place)[:2] == (200, b"0123456789")
    status, body, headers = get(place, Range="bytes=7-")
    assert (status, body, headers["Content-Range"]) == (206, b"789", "bytes 7-9/10")
    assert get(place, Range="bytes=10-")[0] == 416


@pytest.mark.parametrize("path", [f"{RELEASE}2", "/storage/files/../log", f"{PAUSE}/manifests/9", f"{PAUSE}2/tags/list"])
def test_what_it_lacks_is_not_found(get, path):
    assert get(path, Accept=LIST)[0] == 404


def test_a_tag_is_a_list_of_architectures_with_gzip_layers(get):
    assert json.loads(get(f"{PAUSE}/tags/list")[1])["tags"] == ["3.10"]
    assert get(f"{PAUSE}/manifests/3.10")[0] == 404, "the client has to accept lists"
    listed = json.loads(get(f"{PAUSE}/manifests/3.10", Accept=LIST)[1])["manifests"]
    assert [entry["platform"]["architecture"] for entry in listed] == ["arm64", "amd64", "ppc64le", "s390x"]
    _, body, headers = get(f"{PAUSE}/manifests/{listed[1]['digest']}", Accept=listed[1]["mediaType"])
    assert headers["Docker-Content-Digest"] == listed[1]["digest"]
    (layer,) = json.loads(body)["layers"]
    assert layer["mediaType"] == "application/vnd.docker.image.rootfs.diff.tar.gzip"
    assert get(get(f"{PAUSE}/blobs/{layer['digest']}")[2]["Location"])[1][:2] == b"\x1f\x8b"


def test_an_unknown_image_is_refused():
    with pytest.raises(LabError, match="it has only kubernetes:VERSION, flannel:v"):
        prepare("calico:v3")
