"""The mirror's HTTP server: `python server.py SOCKET FOLDER...`, with the descriptor of a listening socket.

It serves files at /HOST/PATH, and the read-only part of the registry API at /v2/REGISTRY/REPOSITORY/. Like upstream, it
redirects GitHub's release files and all blobs to other paths. It prints one line for each request.
"""

import hashlib
import json
import re
import socket
import sys
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

_STORAGE = "/storage/"
_API = re.compile(r"/v2/(.+)/(manifests|blobs|tags)/([^/]+)")


class Handler(BaseHTTPRequestHandler):
    """Answers from the first folder that has the content."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    folders: Sequence[Path] = ()

    def do_GET(self) -> None:
        """Answers a request."""
        path = urlsplit(self.path).path
        if path == "/v2/":
            self._send(HTTPStatus.OK, b"{}")
        elif asked := _API.fullmatch(path):
            self._registry(*asked.groups())
        elif path.startswith(_STORAGE):
            self._file(path.removeprefix(_STORAGE))
        elif path.startswith("/github.com/") and self._find(f"files{path}"):
            self._send(HTTPStatus.FOUND, b"", {"Location": f"{_STORAGE}files{path}?expires=never"})
        else:
            self._file(f"files{path}")

    def do_HEAD(self) -> None:
        """Answers a request without the body."""
        self.do_GET()

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Prints the request's line."""
        print(self.command, self.path, int(code), flush=True)

    def _find(self, path: str) -> Path | None:
        if ".." in path.split("/") or path.startswith("/"):
            return None
        return next((folder / path for folder in self.folders if (folder / path).is_file()), None)

    def _registry(self, repository: str, kind: str, reference: str) -> None:
        tags = sorted({file.name for folder in self.folders for file in (folder / "tags" / repository).glob("*") if file.is_file()})
        if not tags:
            self._error("NAME_UNKNOWN")
        elif kind == "tags":
            self._send(HTTPStatus.OK, json.dumps({"name": repository, "tags": tags}).encode())
        elif kind == "manifests":
            tag = self._find(f"tags/{repository}/{reference}")
            self._manifest(tag.read_text() if tag else reference)
        elif self._find(blob := f"blobs/{reference.removeprefix('sha256:')}"):
            self._send(HTTPStatus.TEMPORARY_REDIRECT, b"", {"Location": _STORAGE + blob})
        else:
            self._error("BLOB_UNKNOWN")

    def _manifest(self, digest: str) -> None:
        file = self._find(f"blobs/{digest.removeprefix('sha256:')}")
        content = file.read_bytes() if file else b"{}"
        media_type = json.loads(content).get("mediaType")
        if media_type is None or media_type not in ",".join(self.headers.get_all("Accept", [])):
            self._error("MANIFEST_UNKNOWN")
            return
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        self._send(HTTPStatus.OK, content, {"Content-Type": media_type, "Docker-Content-Digest": digest})

    def _error(self, code: str) -> None:
        errors: list[Any] = [{"code": code, "message": code.lower().replace("_", " ")}]
        self._send(HTTPStatus.NOT_FOUND, json.dumps({"errors": errors}).encode())

    def _file(self, path: str) -> None:
        file = self._find(path)
        if file is None:
            self._send(HTTPStatus.NOT_FOUND, b"Not Found", {"Content-Type": "text/plain"})
            return
        size = file.stat().st_size
        status, first, last = HTTPStatus.OK, 0, size - 1
        headers = {"Content-Type": "application/octet-stream", "Accept-Ranges": "bytes"}
        if wanted := re.fullmatch(r"bytes=([0-9]+)-([0-9]*)", self.headers.get("Range", "")):
            first, last = int(wanted[1]), min(int(wanted[2] or last), last)
            if first > last:
                self._send(HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE, b"", {"Content-Range": f"bytes */{size}"})
                return
            status, headers["Content-Range"] = HTTPStatus.PARTIAL_CONTENT, f"bytes {first}-{last}/{size}"
        self._begin(status, last + 1 - first, headers)
        if self.command == "GET" and size:
            with file.open("rb") as content:
                self.connection.sendfile(content, first, last + 1 - first)

    def _send(self, status: HTTPStatus, body: bytes, headers: Mapping[str, str] | None = None) -> None:
        self._begin(status, len(body), {"Content-Type": "application/json", **(headers or {})})
        if self.command == "GET":
            self.wfile.write(body)

    def _begin(self, status: HTTPStatus, length: int, headers: Mapping[str, str]) -> None:
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(length)}.items():
            self.send_header(name, value)
        self.end_headers()


def main(descriptor: str, *folders: str) -> None:
    """Serves until the process is ended."""
    Handler.folders = [Path(folder) for folder in folders]
    server = ThreadingHTTPServer(("", 0), Handler, bind_and_activate=False)
    server.socket.close()
    server.socket = socket.socket(fileno=int(descriptor))
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
