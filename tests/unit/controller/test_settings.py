"""Settings from the environment."""

from pathlib import Path

import pytest

from labkit.operator_process import settings_from
from sealcluster.controller.settings import Settings
from sealcluster.core.errors import TerminalError
from sealcluster.wiring import Adapters, read_certificates


def test_nothing_set_is_a_pod_that_watches_everything() -> None:
    settings = settings_from({"PATH": "/bin"})
    assert (settings.namespaces, settings.kubeconfig, settings.log_format) == ((), None, "json")
    assert settings.instance


def test_variables_of_the_environment_become_settings() -> None:
    environment = {
        "SEALCLUSTER_NAMESPACES": "a, b,",
        "SEALCLUSTER_KUBECONFIG": "/k",
        "SEALCLUSTER_LISTEN_PORT": "0",
        "SEALCLUSTER_LOG_LEVEL": "DEBUG",
        "SEALCLUSTER_EXIT_SECONDS": "2.5",
        "SEALCLUSTER_INSTANCE": "pod-a",
        "SEALCLUSTER_INSECURE_REGISTRIES": "10.0.0.1:5000",
    }
    settings = settings_from(environment)
    assert (settings.namespaces, settings.kubeconfig, settings.listen_port) == (("a", "b"), Path("/k"), 0)
    assert (settings.log_level, settings.exit_seconds, settings.instance) == ("DEBUG", 2.5, "pod-a")
    assert settings.insecure_registries == ("10.0.0.1:5000",)


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("SEALCLUSTER_LOG_FORMAT", "xml"),
        ("SEALCLUSTER_LOG_LEVEL", "loud"),
        ("SEALCLUSTER_LISTEN_PORT", "http"),
        ("SEALCLUSTER_LISTEN_PORT", "70000"),
        ("SEALCLUSTER_EXIT_SECONDS", "soon"),
        ("SEALCLUSTER_NAMESPACE", "a"),
        ("SEALCLUSTER_STORE_LIMIT", "much"),
        ("SEALCLUSTER_STORE_LIMIT", "0"),
        ("SEALCLUSTER_PROXY", "proxy.example:3128"),
    ],
)
def test_a_wrong_setting_is_named(variable: str, value: str) -> None:
    with pytest.raises(TerminalError, match=variable):
        settings_from({variable: value})


def test_no_label_is_copied_to_argo_cd_unless_its_key_is_listed() -> None:
    assert settings_from({}).argocd_labels == ()
    assert settings_from({"SEALCLUSTER_ARGOCD_LABELS": "env, example.com/region"}).argocd_labels == ("env", "example.com/region")


@pytest.mark.parametrize("key", ["env=prod", "*", "example.com/*", "a b", "/env", "e" * 64])
def test_what_is_no_label_key_is_refused(key: str) -> None:
    with pytest.raises(TerminalError, match=r"SEALCLUSTER_ARGOCD_LABELS: .* is not a label key"):
        settings_from({"SEALCLUSTER_ARGOCD_LABELS": f"env,{key}"})


@pytest.mark.parametrize(
    "key",
    [
        "argocd.argoproj.io/secret-type",
        "argocd.argoproj.io/auto-label-cluster-info",
        "sealcluster.io/cluster",
        "app.kubernetes.io/managed-by",
        "app.kubernetes.io/instance",
        "app.kubernetes.io/part-of",
    ],
)
def test_a_label_on_which_argo_cd_or_the_operator_acts_cannot_be_copied(key: str) -> None:
    with pytest.raises(TerminalError, match=f"SEALCLUSTER_ARGOCD_LABELS: {key} cannot be copied"):
        settings_from({"SEALCLUSTER_ARGOCD_LABELS": f"env,{key}"})


def test_variables_that_kubernetes_makes_for_services_are_no_settings() -> None:
    made = {
        "SEALCLUSTER_SERVICE_HOST": "10.0.0.1",
        "SEALCLUSTER_SERVICE_PORT": "80",
        "SEALCLUSTER_SERVICE_PORT_HTTP": "80",
        "SEALCLUSTER_PORT": "tcp://10.0.0.1:80",
        "SEALCLUSTER_METRICS_PORT_80_TCP_ADDR": "10.0.0.1",
    }
    assert settings_from(made) == settings_from({})


@pytest.mark.parametrize(("text", "size"), [("1000", 1000), ("2k", 2000), ("40Gi", 40 << 30), ("1T", 10**12)])
def test_the_limit_of_the_store_is_parsed_as_a_size(text: str, size: int) -> None:
    assert settings_from({"SEALCLUSTER_STORE_LIMIT": text}).store_limit == size


def test_the_password_of_a_proxy_is_never_shown() -> None:
    settings = settings_from({"SEALCLUSTER_PROXY": "http://me:hunter2@proxy.example:3128"})
    assert settings.proxy.endswith("3128")
    assert "hunter2" not in repr(settings)
    with pytest.raises(TerminalError) as caught:
        settings_from({"SEALCLUSTER_PROXY": "me:hunter2@proxy"})
    assert "hunter2" not in str(caught.value)


async def test_settings_of_images_reach_the_image_service(tmp_path: Path) -> None:
    settings = Settings(store=tmp_path, store_limit=5, proxy="http://proxy.example:3128", no_proxy=("registry.local", ".lan"))
    adapters = Adapters(settings.for_images(read_certificates))
    found = adapters.images._settings
    assert (found.allow_local_addresses, found.archive_directory) == (False, settings.archives)
    assert (found.store_limit, found.proxy, found.no_proxy) == (5, "http://proxy.example:3128", {"registry.local", ".lan"})
    await adapters.close()
