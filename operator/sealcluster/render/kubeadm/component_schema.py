"""Fields of KubeletConfiguration and KubeProxyConfiguration from v1.23 to v1.38, with the types in which kubeadm decodes them.

A dict is an object, a list of one type is a list, and `MapOf` is a map with free keys. `components` knows since when a field exists.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Any, Final


class Scalar(Enum):
    """Type of a single value. The texts complete "must be"."""

    TEXT = "a string"
    INTEGER = "a whole number"
    NUMBER = "a number"
    FLAG = "true or false"
    DURATION = "a duration with a unit, such as 30s or 1h30m"
    ANY = "anything"


@dataclass(frozen=True, slots=True)
class MapOf:
    """A map with free keys."""

    values: Any


def _fields(kind: Any, names: str) -> dict[str, Any]:
    return dict.fromkeys(names.split(), kind)


TAINT: Final = {**_fields(Scalar.TEXT, "key value effect"), "timeAdded": Scalar.ANY}
_VERBOSITY = {"verbosity": Scalar.INTEGER}
_STREAMS = {"splitStream": Scalar.FLAG, "infoBufferSize": Scalar.ANY}
_COMMON = {
    **_fields(Scalar.TEXT, "apiVersion kind healthzBindAddress showHiddenMetricsForVersion"),
    "featureGates": MapOf(Scalar.FLAG),
    "oomScoreAdj": Scalar.INTEGER,
    "logging": {
        **_VERBOSITY,
        "format": Scalar.TEXT,
        "flushFrequency": Scalar.ANY,  # a duration, or nanoseconds
        "sanitization": Scalar.FLAG,
        "vmodule": [{**_VERBOSITY, "filePattern": Scalar.TEXT}],
        "options": {"text": _STREAMS, "json": _STREAMS},
    },
}

KUBELET: Final[dict[str, Any]] = {
    **_COMMON,
    **_fields(
        Scalar.TEXT,
        """address cgroupDriver cgroupRoot clientCertificateKeyAlgorithm clusterDomain
        configMapAndSecretChangeDetectionStrategy containerLogMaxSize serverCertificateKeyAlgorithm
        containerRuntimeEndpoint contentType cpuManagerPolicy hairpinMode imagePullCredentialsVerificationPolicy
        imageServiceEndpoint kubeReservedCgroup kubeletCgroups memoryManagerPolicy memoryReservationPolicy podCIDR
        podLogsDir providerID reservedSystemCPUs resolvConf staticPodPath staticPodURL systemCgroups systemReservedCgroup
        tlsCertFile tlsMinVersion tlsPrivateKeyFile topologyManagerPolicy topologyManagerScope volumePluginDir""",
    ),
    **_fields(
        Scalar.INTEGER,
        """containerLogMaxFiles containerLogMaxWorkers eventBurst eventRecordQPS evictionMaxPodGracePeriod healthzPort
        imageGCHighThresholdPercent imageGCLowThresholdPercent iptablesDropBit iptablesMasqueradeBit kubeAPIBurst
        kubeAPIQPS maxOpenFiles maxParallelImagePulls maxPods nodeLeaseDurationSeconds nodeStatusMaxImages podPidsLimit
        podsPerCore port readOnlyPort registryBurst registryPullQPS""",
    ),
    **_fields(
        Scalar.FLAG,
        """cgroupsPerQOS cpuCFSQuota enableContentionProfiling enableControllerAttachDetach enableDebugFlagsHandler
        enableDebuggingHandlers enableProfilingHandler enableServer enableSystemLogHandler enableSystemLogQuery
        failCgroupV1 failSwapOn kernelMemcgNotification localStorageCapacityIsolation makeIPTablesUtilChains
        mergeDefaultEvictionSettings protectKernelDefaults registerNode rotateCertificates runOnce seccompDefault
        serializeImagePulls serverTLSBootstrap singleProcessOOMKill""",
    ),
    **_fields(
        Scalar.DURATION,
        """containerLogMonitorInterval cpuCFSQuotaPeriod cpuManagerReconcilePeriod evictionPressureTransitionPeriod
        fileCheckFrequency httpCheckFrequency imageMaximumGCAge imageMinimumGCAge nodeStatusReportFrequency
        nodeStatusUpdateFrequency runtimeRequestTimeout shutdownGracePeriod shutdownGracePeriodCriticalPods
        streamingConnectionIdleTimeout syncFrequency volumeStatsAggPeriod""",
    ),
    **_fields(
        [Scalar.TEXT],
        "allowedUnsafeSysctls clusterDNS enforceNodeAllocatable preloadedImagesVerificationAllowlist tlsCipherSuites",
    ),
    **_fields(
        MapOf(Scalar.TEXT),
        """cpuManagerPolicyOptions defaultPodSysctls evictionHard evictionMinimumReclaim evictionSoft
        evictionSoftGracePeriod kubeReserved qosReserved systemReserved topologyManagerPolicyOptions""",
    ),
    "authentication": {
        "anonymous": {"enabled": Scalar.FLAG},
        "webhook": {"enabled": Scalar.FLAG, "cacheTTL": Scalar.DURATION},
        "x509": {"clientCAFile": Scalar.TEXT},
    },
    "authorization": {"mode": Scalar.TEXT, "webhook": _fields(Scalar.DURATION, "cacheAuthorizedTTL cacheUnauthorizedTTL")},
    "crashLoopBackOff": {"maxContainerRestartPeriod": Scalar.DURATION},
    "memorySwap": {"swapBehavior": Scalar.TEXT},
    "memoryThrottlingFactor": Scalar.NUMBER,
    "registerWithTaints": [TAINT],
    "reservedMemory": [{"numaNode": Scalar.INTEGER, "limits": MapOf(Scalar.ANY)}],
    "shutdownGracePeriodByPodPriority": [_fields(Scalar.INTEGER, "priority shutdownGracePeriodSeconds")],
    "staticPodURLHeader": MapOf([Scalar.TEXT]),
    "tlsCurvePreferences": [Scalar.INTEGER],
    "tracing": {"endpoint": Scalar.TEXT, "samplingRatePerMillion": Scalar.INTEGER},
    "userNamespaces": {"idsPerPod": Scalar.INTEGER},
}

_PERIODS = _fields(Scalar.DURATION, "syncPeriod minSyncPeriod")
_RULES = {**_PERIODS, "masqueradeAll": Scalar.FLAG, "masqueradeBit": Scalar.INTEGER}

KUBE_PROXY: Final[dict[str, Any]] = {
    **_COMMON,
    **_fields(Scalar.TEXT, "bindAddress clusterCIDR detectLocalMode hostnameOverride metricsBindAddress mode portRange"),
    **_fields(Scalar.FLAG, "bindAddressHardFail enableProfiling windowsRunAsService"),
    "clientConnection": {
        **_fields(Scalar.TEXT, "acceptContentTypes contentType kubeconfig"),
        "burst": Scalar.INTEGER,
        "qps": Scalar.NUMBER,
    },
    "configSyncPeriod": Scalar.DURATION,
    "conntrack": {
        **_fields(Scalar.INTEGER, "maxPerCore min"),
        **_fields(Scalar.DURATION, "tcpCloseWaitTimeout tcpEstablishedTimeout udpStreamTimeout udpTimeout"),
        "tcpBeLiberal": Scalar.FLAG,
    },
    "detectLocal": _fields(Scalar.TEXT, "bridgeInterface interfaceNamePrefix"),
    "iptables": {**_RULES, "localhostNodePorts": Scalar.FLAG},
    "ipvs": {
        **_PERIODS,
        **_fields(Scalar.DURATION, "tcpFinTimeout tcpTimeout udpTimeout"),
        "excludeCIDRs": [Scalar.TEXT],
        "scheduler": Scalar.TEXT,
        "strictARP": Scalar.FLAG,
    },
    "nftables": _RULES,
    "nodePortAddresses": [Scalar.TEXT],
    "udpIdleTimeout": Scalar.ANY,  # newer releases do not read it
    "winkernel": {
        **_fields(Scalar.TEXT, "networkName rootHnsEndpointName sourceVip"),
        **_fields(Scalar.FLAG, "enableDSR forwardHealthCheckVip"),
    },
}
