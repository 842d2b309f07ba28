"""Archives are unpacked with and without tarfile's filters, which the Python of Debian 12 lacks."""

import io
import tarfile

import pytest

from labkit.manifests import ROOT
from sealab.archives import extract

HAS_FILTERS = hasattr(tarfile, "data_filter")


@pytest.fixture
def archive(tmp_path):
    with tarfile.open(tmp_path / "packed.tar", "w") as packed:
        for name in ("a", "b"):
            member = tarfile.TarInfo(name)
            member.size, member.mode = 1, 0o777
            packed.addfile(member, io.BytesIO(name.encode()))
    with tarfile.open(tmp_path / "packed.tar") as packed:
        yield packed


@pytest.mark.parametrize(("kind", "filtered_mode"), [("data", 0o755), ("tar", 0o755), ("fully_trusted", 0o777)])
def test_the_filter_applies_where_python_has_it(archive, tmp_path, kind, filtered_mode):
    extract(archive, tmp_path / "out", kind, [archive.getmember("b")])
    (file,) = (tmp_path / "out").iterdir()
    assert file.read_text() == "b"
    assert file.stat().st_mode & 0o777 == (filtered_mode if HAS_FILTERS else 0o777)


def test_no_other_code_extracts_an_archive_by_itself():
    files = (path for folder in ("operator", "hack", "tests") for path in (ROOT / folder).rglob("*.py"))
    extracting = {path.name for path in files if ".extractall(" in path.read_text()}
    assert extracting == {"archives.py", "test_archives.py"}
