"""Helm and kubectl in the model's shell, as far as add-ons need them. Templates are plain YAML with ``{{ .Values.NAME }}``."""

from __future__ import annotations

import asyncio
import base64
import gzip
import json
import re

import yaml

from sealcluster.core.errors import SealError
from sealcluster.core.objects import Object, ObjectId, annotation
from simulator.fake_api.patches import merge
from simulator.model.etcd import NO_SPACE
from simulator.model.execution import Execution, Failed
from simulator.model.kube import ModelKube
from simulator.model.machine import ADMIN_CONF
from simulator.model.objects import ObjectApi

_VALUE = re.compile(r"\{\{ \.Values\.(\w+) \}\}")
_OWNER = ("meta.helm.sh/release-namespace", "meta.helm.sh/release-name")


def reached_cluster(run: Execution) -> ModelKube:
    """Return the cluster that a client on this machine reaches. Raises `Failed`."""
    kube = run.model.control_planes.of(run.machine)
    if kube is None or not run.machine.files.exists(ADMIN_CONF):
        raise Failed(1, "kubectl: no configuration: connection to the server localhost:8080 was refused")
    if not run.model.control_planes.api_at(run.machine, kube.domain, kube.port, kube, run.now):
        raise Failed(1, f"kubectl: dial tcp {kube.domain}:{kube.port}: connection refused")
    return kube


def delete_secrets(run: Execution, words: list[str]) -> None:
    """``kubectl delete secret --namespace NAMESPACE --selector LABELS``."""
    api = ObjectApi(run.model, reached_cluster(run), "helm")
    for secret in api.select("v1", "Secret", *_options(words, "--namespace"), *_options(words, "--selector")):
        api.delete(ObjectId.of(secret))


async def upgrade(run: Execution, cwd: str, words: list[str]) -> None:
    """``helm upgrade --install RELEASE CHART --namespace NAMESPACE --values FILE …``. If it is cut off, its record stays pending."""
    name, chart = words[2:4]
    (namespace,) = _options(words, "--namespace")
    text = _rendered(run, f"{cwd}/{chart}", [f"{cwd}/{file}" for file in _options(words, "--values")])
    try:
        await _Release(run, namespace, name).upgrade(text, create_namespace="--create-namespace" in words)
    except SealError as error:
        raise Failed(1, f"Error: UPGRADE FAILED: {error.message}") from error


def _options(words: list[str], option: str) -> list[str]:
    return [words[place + 1] for place, word in enumerate(words) if word == option]


def _rendered(run: Execution, chart: str, value_files: list[str]) -> str:
    files = run.machine.files
    for path in (f"{chart}/Chart.yaml", *value_files):
        if not files.exists(path):
            raise Failed(1, f"Error: open {path}: no such file or directory")
    values: dict[str, object] = {}
    for path in (f"{chart}/values.yaml", *value_files):
        values = merge(values, yaml.safe_load(files.text(path)) or {})
    text = "\n---\n".join(files.text(path) for path in files.below(f"{chart}/templates"))
    return _VALUE.sub(lambda found: str(values.get(found[1], "")), text)


class _Release:
    def __init__(self, run: Execution, namespace: str, name: str) -> None:
        self._run, self._namespace, self._name = run, namespace, name

    async def _api(self) -> ObjectApi:
        """Return the API for one request. It may have gone since the last one."""
        await asyncio.sleep(self._run.model.timing.sample("helm-request", self._run.machine.name))
        kube = reached_cluster(self._run)
        if kube.etcd.alarms:
            raise Failed(1, f"Error: UPGRADE FAILED: {NO_SPACE}")
        return ObjectApi(self._run.model, kube, "helm")

    async def upgrade(self, text: str, *, create_namespace: bool) -> None:
        api = await self._api()
        records = api.select("v1", "Secret", self._namespace, f"owner=helm,name={self._name}")
        records.sort(key=lambda record: int(record["metadata"]["labels"]["version"]))
        if records and records[-1]["metadata"]["labels"]["status"].startswith("pending-"):
            raise Failed(1, "Error: UPGRADE FAILED: another operation (install/upgrade/rollback) is in progress")
        objects = self._objects(text)
        for key in objects:
            if (found := api.find(key)) and tuple(annotation(found, name) for name in _OWNER) != (self._namespace, self._name):
                raise Failed(1, f"Error: {key} exists and cannot be imported into the current release: invalid ownership metadata")
        if create_namespace and not records and api.find(ObjectId("v1", "Namespace", "", self._namespace)) is None:
            api.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self._namespace}})
        version = int(records[-1]["metadata"]["labels"]["version"]) + 1 if records else 1
        deployed = [record for record in records if record["metadata"]["labels"]["status"] == "deployed"]
        await self._record(version, "pending-upgrade" if records else "pending-install", text)
        try:
            await self._replace(self._objects(_manifest((deployed or records)[-1])) if records else {}, objects)
        except SealError:
            await self._record(version, "failed", text)
            raise
        for record in deployed:
            await self._record(int(record["metadata"]["labels"]["version"]), "superseded", _manifest(record))
        await self._record(version, "deployed", text)

    async def _replace(self, old: dict[ObjectId, Object], new: dict[ObjectId, Object]) -> None:
        owner = dict(zip(_OWNER, (self._namespace, self._name), strict=True))
        for key, manifest in new.items():
            (await self._api()).apply(merge(manifest, {"metadata": {"namespace": key.namespace, "annotations": owner}}))
        for key in sorted(old.keys() - new.keys()):
            api = await self._api()
            if annotation(api.find(key) or {}, "helm.sh/resource-policy") != "keep":
                api.delete(key)

    def _objects(self, text: str) -> dict[ObjectId, Object]:
        return {ObjectId.of(each, self._namespace): each for each in yaml.safe_load_all(text) if each}

    async def _record(self, version: int, status: str, text: str) -> None:
        release = json.dumps({"name": self._name, "version": version, "info": {"status": status}, "manifest": text})
        packed = base64.b64encode(base64.b64encode(gzip.compress(release.encode(), mtime=0))).decode()
        labels = {"owner": "helm", "name": self._name, "status": status, "version": str(version)}
        metadata = {"namespace": self._namespace, "name": f"sh.helm.release.v1.{self._name}.v{version}", "labels": labels}
        (await self._api()).apply({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"release": packed}})


def _manifest(record: Object) -> str:
    return str(json.loads(gzip.decompress(base64.b64decode(base64.b64decode(record["data"]["release"]))))["manifest"])
