"""A stand-in for a running cluster's API, for what `kubeadm join` asks before it looks at certificates."""

import json
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import yaml

from sealcluster.pki.bundle import ClusterPKI
from sealcluster.pki.leaf_certificates import LeafSpec
from sealcluster.pki.signing import create_client
from sealcluster.render.kubeadm.documents import init_documents
from sealcluster.render.kubeadm.inputs import ClusterInputs, NodeInputs


def _answer(objects: dict[str, object], path: str, *, anonymous: bool) -> tuple[int, object]:
    """Return the code and the body with which an API server answers that restricts anonymous requests."""
    if anonymous:
        code, reason = 401, "Unauthorized"
    elif path.endswith("/cluster-info"):  # kubeadm lets only the anonymous user read it
        code, reason = 403, "Forbidden"
    elif path not in objects:
        code, reason = 404, "NotFound"
    else:
        return 200, objects[path]
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code}


class ControlPlane:
    """As much of a running cluster's API as `kubeadm join` asks before it looks at certificates."""

    def __init__(self, pki: ClusterPKI, inputs: ClusterInputs, first: NodeInputs, certificates: Path, folder: Path) -> None:
        self._pki, self._inputs, self._first = pki, inputs, first
        self._certificates, self._folder = certificates, folder

    @contextmanager
    def running(self) -> Iterator[str]:
        """host:port of the API server."""
        now = datetime.now(UTC)
        serving = create_client(
            LeafSpec("apiserver", "ca", "kube-apiserver", (), ("server",), (), ("127.0.0.1",)), self._pki.ca, timedelta(days=1), now
        )
        pem = self._folder / "serving.pem"
        pem.write_text(serving.certificate + serving.key.decode())
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(pem)
        objects = self._objects()

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                code, answer = _answer(objects, self.path.split("?")[0], anonymous="Authorization" not in self.headers)
                body = json.dumps(answer).encode()
                self.send_response(code)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *arguments: object) -> None:
                """Say nothing."""

        with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            server.socket = context.wrap_socket(server.socket, server_side=True)
            endpoint = f"127.0.0.1:{server.server_port}"
            thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
            thread.start()
            try:
                yield endpoint
            finally:
                server.shutdown()
                thread.join()

    def _objects(self) -> dict[str, object]:
        _, uploaded, kubelet, kube_proxy = init_documents(self._inputs, self._first)
        uploaded["certificatesDir"] = str(self._certificates)
        found = {"kube-system/configmaps/kubeadm-config": {"ClusterConfiguration": yaml.safe_dump(uploaded)}}
        found["kube-system/configmaps/kubelet-config"] = {"kubelet": yaml.safe_dump(kubelet)}
        found["kube-system/configmaps/kube-proxy"] = {"config.conf": yaml.safe_dump(kube_proxy)}
        return {
            f"/api/v1/namespaces/{path}": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": path.split("/")[-1]}, "data": data}
            for path, data in found.items()
        }
