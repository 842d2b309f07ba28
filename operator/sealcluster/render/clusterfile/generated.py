"""Removes the defaults that `sealos gen` writes into its documents, so that only what the user changed is left.

Nobody chose these values. Kept, they would turn off the hardened defaults, open ports on every interface, and carry
fields into Kubernetes versions that no longer have them.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sealcluster.render.kubeadm.merge import leaves

MIN_MATCHES = 12
"""A document with this many of the defaults is generated. A person who sets a few of them means it."""

_PROTOBUF = "application/vnd.kubernetes.protobuf"
_UNSET: tuple[object, ...] = (None, "", "0s", {})
"""Generated values of all other fields. In a field with another default they are a choice, such as no timeout."""

Defaults = Mapping[str, tuple[object, ...]]
"""Values by path. Several, where versions of sealos differ."""

_LOGGING: Defaults = {
    "logging.flushFrequency": (0, 5_000_000_000, "5s"),
    "logging.format": ("text",),
    "logging.options.json.infoBufferSize": ("0",),
    "logging.options.text.infoBufferSize": ("0",),
    "logging.verbosity": (0,),
}

_ANY_ADDRESS = "0.0.0.0"  # nosec B104  # a value to recognise

KUBELET: Defaults = {
    "address": (_ANY_ADDRESS,),
    "authentication.anonymous.enabled": (False,),
    "authentication.webhook.cacheTTL": ("2m0s",),
    "authentication.webhook.enabled": (True,),
    "authentication.x509.clientCAFile": ("/etc/kubernetes/pki/ca.crt",),
    "authorization.mode": ("Webhook",),
    "authorization.webhook.cacheAuthorizedTTL": ("5m0s",),
    "authorization.webhook.cacheUnauthorizedTTL": ("30s",),
    "cgroupsPerQOS": (True,),
    "configMapAndSecretChangeDetectionStrategy": ("Watch",),
    "containerLogMaxFiles": (5,),
    "containerLogMaxSize": ("10Mi",),
    "containerLogMaxWorkers": (1,),
    "containerLogMonitorInterval": ("10s",),
    "contentType": (_PROTOBUF,),
    "cpuCFSQuota": (True,),
    "cpuCFSQuotaPeriod": ("100ms",),
    "cpuManagerPolicy": ("none",),
    "cpuManagerReconcilePeriod": ("10s",),
    "enableControllerAttachDetach": (True,),
    "enableDebugFlagsHandler": (True,),
    "enableDebuggingHandlers": (True,),
    "enableProfilingHandler": (True,),
    "enableServer": (True,),
    "enableSystemLogHandler": (True,),
    "enforceNodeAllocatable": (["pods"],),
    "eventBurst": (10, 100),
    "eventRecordQPS": (5, 50),
    "evictionHard.imagefs.available": ("15%", "10%"),
    "evictionHard.memory.available": ("100Mi",),
    "evictionHard.nodefs.available": ("10%",),
    "evictionHard.nodefs.inodesFree": ("5%",),
    "evictionPressureTransitionPeriod": ("5m0s",),
    "failSwapOn": (True,),
    "featureGates.EphemeralContainers": (True,),
    "featureGates.TTLAfterFinished": (True,),
    "fileCheckFrequency": ("20s",),
    "hairpinMode": ("promiscuous-bridge",),
    "healthzBindAddress": (_ANY_ADDRESS, "127.0.0.1"),
    "healthzPort": (10248,),
    "httpCheckFrequency": ("20s",),
    "imageGCHighThresholdPercent": (85,),
    "imageGCLowThresholdPercent": (80,),
    "imageMinimumGCAge": ("2m0s",),
    "iptablesDropBit": (15,),
    "iptablesMasqueradeBit": (14,),
    "kubeAPIBurst": (10, 100),
    "kubeAPIQPS": (5, 50),
    "localStorageCapacityIsolation": (True,),
    **_LOGGING,
    "makeIPTablesUtilChains": (True,),
    "maxOpenFiles": (1_000_000,),
    "maxPods": (110,),
    "memoryManagerPolicy": ("None",),
    "memoryThrottlingFactor": (0.8, 0.9),
    "nodeLeaseDurationSeconds": (40,),
    "nodeStatusMaxImages": (50,),
    "nodeStatusReportFrequency": ("10s", "5m0s"),
    "nodeStatusUpdateFrequency": ("10s",),
    "oomScoreAdj": (-999,),
    "podLogsDir": ("/var/log/pods",),
    "podPidsLimit": (-1,),
    "port": (10250,),
    "registerNode": (True,),
    "registryBurst": (10, 100),
    "registryPullQPS": (5, 50),
    "resolvConf": (None,),
    "rotateCertificates": (True,),
    "runtimeRequestTimeout": ("2m0s",),
    "seccompDefault": (False,),
    "serializeImagePulls": (False,),
    "streamingConnectionIdleTimeout": ("4h0m0s",),
    "syncFrequency": ("1m0s",),
    "topologyManagerPolicy": ("none",),
    "topologyManagerScope": ("container",),
    "volumePluginDir": ("/usr/libexec/kubernetes/kubelet-plugins/volume/exec/",),
    "volumeStatsAggPeriod": ("1m0s",),
}

KUBE_PROXY: Defaults = {
    "bindAddress": (_ANY_ADDRESS,),
    "bindAddressHardFail": (False,),
    "clientConnection.burst": (10,),
    "clientConnection.contentType": (_PROTOBUF,),
    "clientConnection.qps": (5,),
    "configSyncPeriod": ("15m0s",),
    "conntrack.maxPerCore": (32768,),
    "conntrack.min": (131072,),
    "conntrack.tcpBeLiberal": (False,),
    "conntrack.tcpCloseWaitTimeout": ("1h0m0s",),
    "conntrack.tcpEstablishedTimeout": ("24h0m0s",),
    "enableProfiling": (False,),
    "featureGates.EphemeralContainers": (True,),
    "featureGates.TTLAfterFinished": (True,),
    "healthzBindAddress": ("0.0.0.0:10256",),
    "iptables.localhostNodePorts": (True,),
    "iptables.masqueradeAll": (False,),
    "iptables.masqueradeBit": (14,),
    "iptables.minSyncPeriod": ("1s",),
    "iptables.syncPeriod": ("30s",),
    "ipvs.strictARP": (False,),
    "ipvs.syncPeriod": ("30s",),
    **_LOGGING,
    "metricsBindAddress": ("0.0.0.0:10249",),
    "nftables.masqueradeAll": (False,),
    "nftables.masqueradeBit": (14,),
    "nftables.minSyncPeriod": ("1s",),
    "nftables.syncPeriod": ("30s",),
    "oomScoreAdj": (-999,),
    "udpIdleTimeout": ("250ms",),
    "winkernel.enableDSR": (False,),
    "winkernel.forwardHealthCheckVip": (False,),
}

FLAGS = {
    ("audit-log-format", "json"),
    ("audit-log-maxage", "7"),
    ("audit-log-maxbackup", "10"),
    ("audit-log-maxsize", "100"),
    ("audit-log-path", "/var/log/kubernetes/audit.log"),
    ("audit-policy-file", "/etc/kubernetes/audit-policy.yml"),
    ("bind-address", _ANY_ADDRESS),
    ("cluster-signing-duration", "876000h"),
    ("enable-aggregator-routing", "true"),
    ("experimental-cluster-signing-duration", "876000h"),
    ("feature-gates", ""),
    ("feature-gates", "EphemeralContainers=true"),
    ("feature-gates", "TTLAfterFinished=true,EphemeralContainers=true"),
    ("listen-metrics-urls", "http://0.0.0.0:2381"),
}
"""Flags of the control plane's components."""

VOLUMES = {("audit", "/etc/kubernetes"), ("audit-log", "/var/log/kubernetes"), ("localtime", "/etc/localtime")}
"""Name and path on the host of their volumes."""

TIMEOUTS = {
    "controlPlaneComponentHealthCheck": "4m0s",
    "discovery": "5m0s",
    "etcdAPICall": "2m0s",
    "kubeletHealthCheck": "4m0s",
    "kubernetesAPICall": "1m0s",
    "tlsBootstrap": "5m0s",
    "upgradeManifests": "5m0s",
}


def is_generated(document: Mapping[str, Any], defaults: Defaults) -> bool:
    """Return True if the document has so many of the defaults that a program wrote it."""
    return sum(value in defaults.get(path, ()) for path, value in leaves(document)) >= MIN_MATCHES


def changed_settings(document: Mapping[str, Any], defaults: Defaults, path: str = "") -> dict[str, Any]:
    """Return the settings of a generated document that differ from the defaults."""
    changed: dict[str, Any] = {}
    for name, typed in document.items():
        value = typed
        if isinstance(typed, Mapping):
            value = changed_settings(typed, defaults, f"{path}{name}.")
        elif isinstance(typed, list):
            value = distinct(typed)
        if value not in defaults.get(f"{path}{name}", _UNSET):
            changed[name] = value
    return changed


def distinct(entries: list[Any]) -> list[Any]:
    """Return each entry once. sealos appends its lists to themselves."""
    return list({repr(entry): entry for entry in entries}.values())
