"""Reasons from reading the spec to pulling the images."""

from collections.abc import Mapping

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.entry import AWAITED, TERMINAL, TRANSIENT, Entry, for_cluster, for_host, normal
from sealcluster.api.remedies import (
    IN_LAST_FAILURE,
    KEEPS_RETRYING,
    KNOWN_HOSTS,
    LOGIN_SECRET,
    LOSS,
    NEW_MACHINE_ID,
    RETRY,
    SUDO_SECRET,
    Remedy,
    retried,
    with_flag,
    worded,
)

PREPARATION: Mapping[Reason, Entry] = {
    Reason.CLUSTER_READY: normal(C.READY, "The spec is applied and the cluster is healthy."),
    Reason.CONTROL_PLANE_SERVING: normal(C.AVAILABLE, "The API server of the cluster answers."),
    Reason.INITIALIZING: normal(C.RECONCILING, "The operator has just read this generation of the spec."),
    Reason.PROVISIONING: normal(C.RECONCILING, "The cluster is being created."),
    Reason.UPDATING: normal(C.RECONCILING, "A change of the spec, or a repair, is being applied to the running cluster."),
    Reason.PROGRESSING_WITH_RETRY: for_cluster(
        C.RECONCILING,
        TRANSIENT,
        "A step failed. A retry can succeed.",
        "Nothing, unless the step keeps failing. The message names the failure and the time of the next attempt.",
    ),
    Reason.WAIT_TIMED_OUT: for_cluster(
        C.STALLED,
        TERMINAL,
        "A step has waited for its precondition for many minutes, and nothing else is in progress.",
        "Check what the message says the step waits for. The step continues as soon as the precondition is met.",
    ),
    Reason.AWAITING_REMOVAL_APPROVAL: for_cluster(
        C.STALLED,
        TERMINAL,
        "The spec no longer has some hosts, or gives them other names or roles, and that needs an approval: by default if the removal is large, "
        "otherwise as spec.rollout.removalApproval or the chart's operator.removalApproval says. "
        "No part of the edit is carried out. A Kustomize patch or Helm values may have replaced the whole list.",
        "If the hosts are to stay, put their entries in spec.hosts back. To have them drained and reset, run the command in the message.",
    ),
    Reason.HOST_IN_MAINTENANCE: for_cluster(
        C.STALLED,
        TERMINAL,
        "A join to the control plane, or a rotation of the CAs or of the encryption key, needs a host that is in maintenance"
        " or was powered off. During a rotation, the old keys still work.",
        "End the maintenance, power the host on, or remove it from spec.hosts. The work then continues.",
    ),
    Reason.AWAITING_APPROVAL: for_cluster(
        C.RECONCILING,
        AWAITED,
        "Hosts or the pod network have to be updated, and spec.rollout.approval is Manual or the upgrade removes an API in use. "
        "Or the CAs were rotated, and the old ones are still accepted. Nothing is changed until a person approves it.",
        "Look at the plan, then run the command in the message.",
    ),
    Reason.OUTSIDE_MAINTENANCE_WINDOW: for_cluster(
        C.RECONCILING,
        AWAITED,
        "Hosts or the pod network have to be updated, and none of spec.rollout.windows is open. The message names the next one.",
        "The updates begin in that window by themselves. To update now, remove spec.rollout.windows.",
    ),
    Reason.AWAITING_RESTORE: for_cluster(
        C.RECONCILING,
        AWAITED,
        "spec.images has an earlier Kubernetes version than the control plane. All kubelets run it again, but a control plane returns only with a "
        "restore of etcd from the snapshot before the upgrade. Everything that was written since then is lost, so a person has to ask for it.",
        "Run the command in the message. Or set spec.images to the newer version again: nothing is lost then.",
    ),
    Reason.STORAGE_REFUSED: for_cluster(
        C.RECONCILING,
        TERMINAL,
        "SealCluster lacks permission to read or write the cluster's state record or Secrets.",
        "Correct the permissions: RBAC of the operator's service account, or the mode of the CLI's state directory. The message "
        "names what was refused.",
    ),
    Reason.PAUSED: normal(
        C.PAUSED, "spec.paused is true. Nothing is changed, not even to delete the cluster.", "Set spec.paused to false."
    ),
    Reason.DELETING: normal(C.DELETING, "The SealCluster is being deleted as spec.deletionPolicy specifies."),
    Reason.HOST_NOT_CLEAN: for_host(
        C.DELETING,
        TERMINAL,
        "Parts of the cluster remain on the host after it was cleaned.",
        worded("Remove what the message lists from the host, then {}.", RETRY),
    ),
    Reason.AS_EXPECTED: normal(C.READY, "There is no problem."),
    Reason.NOT_YET_OBSERVED: normal(C.READY, "This has not been observed yet."),
    Reason.INVALID_SPEC: for_cluster(
        C.SPEC_VALID,
        TERMINAL,
        "The spec is invalid or asks for something unsupported.",
        "Correct the fields that the message names.",
    ),
    Reason.DUPLICATE_ADDRESS: for_cluster(
        C.SPEC_VALID,
        TERMINAL,
        "Two hosts have the same address.",
        "Give each host its own address. The message names the hosts.",
    ),
    Reason.UPGRADE_NOT_SUPPORTED: for_cluster(
        C.SPEC_VALID,
        TERMINAL,
        "The root file system image has a Kubernetes version that the running cluster cannot change to: an older one to which it cannot roll back, or one "
        "several minor versions ahead without images of the versions in between. Or its binaries refuse a flag or a feature gate of the cluster. "
        "Or workers that spec.rollout.hold keeps back would be outside the version skew.",
        "The message names the versions that are missing or possible, the workers, or the flags. Nothing has been changed on the hosts.",
    ),
    Reason.IMMUTABLE_FIELD: for_cluster(
        C.SPEC_VALID,
        TERMINAL,
        "A field was changed that cannot be changed in a running cluster.",
        "Restore the previous value. Another value needs a new cluster: with the previous value, set spec.deletionPolicy to Reset, "
        "delete the SealCluster (this cleans all hosts), and create it again. An adopted host can get another node address once it is converted.",
    ),
    Reason.SECRET_MISSING: for_cluster(
        C.CREDENTIALS_VALID,
        TERMINAL,
        "The spec refers to a Secret or ConfigMap, or to a key in it, that does not exist.",
        worded(
            "{}. The message names the object and the key.",
            Remedy("Create it in the namespace of the SealCluster", "Add it to the manifest, or pass the login options"),
        ),
    ),
    Reason.AUTHENTICATION_FAILED: for_host(
        C.CREDENTIALS_VALID,
        TERMINAL,
        "The host rejected the SSH user, key or password.",
        worded(
            "Correct {} or the {}, or authorise the key on the host.{}",
            with_flag("ssh.user", "run --user"),
            LOGIN_SECRET,
            retried(" SealCluster retries when the Secret changes, otherwise every 10 minutes."),
        ),
    ),
    Reason.SUDO_FAILED: for_host(
        C.CREDENTIALS_VALID,
        TERMINAL,
        "The SSH login succeeds, but the user cannot become root.",
        worded("Allow sudo for the user, or set its password in the key become-password of the {}.", SUDO_SECRET),
    ),
    Reason.HOST_KEY_MISMATCH: for_host(
        C.CREDENTIALS_VALID,
        TERMINAL,
        "The SSH host key of the host or of its bastion differs from the recorded or listed key. Either the machine was "
        "reinstalled, or somebody intercepts the connection.",
        worded(
            "Find out which of the two happened. For a reinstalled host, run the command in the message. "
            "If only the key has changed, list it in {}. For a host "
            "that SealCluster has not changed yet, you can also remove its entry from spec.hosts and add it again.",
            KNOWN_HOSTS,
        ),
    ),
    Reason.HOST_KEY_UNKNOWN: for_host(
        C.CREDENTIALS_VALID,
        TERMINAL,
        "The SSH host key is neither listed nor recorded, and the policy is Strict.",
        worded("Compare the fingerprint, then list the key in {}. Or use the policy TrustOnFirstUse.", KNOWN_HOSTS),
    ),
    Reason.HOST_UNREACHABLE: for_host(
        C.HOSTS_REACHABLE,
        TRANSIENT,
        "SealCluster cannot connect to the host over SSH, or has lost the connection.",
        worded(
            "Check that the host is running, that its address and port are correct, and that no firewall blocks the connection.{}",
            KEEPS_RETRYING,
        ),
    ),
    Reason.HOST_NOT_REPAIRED: for_host(
        C.HOSTS_REACHABLE,
        TERMINAL,
        "A host has not returned after it was powered on, or spec.hostRepair is not allowed to fence it. The message says which.",
        "Look at the machine and at its BMC. `sealcluster power cycle` tries again, and `sealcluster power is-off` fails over the pods of a host "
        "that you have seen to be off.",
    ),
    Reason.BMC_UNAVAILABLE: for_host(
        C.HOSTS_REACHABLE,
        TRANSIENT,
        "The BMC of a host does not answer, refuses the login, or has not carried out a power command. While it is only being checked, that is a "
        "warning and changes no condition.",
        "Check the host's entry bmc, its Secret, and that the account may control the power. `sealcluster power status` asks the BMC.",
    ),
    Reason.LOST_HOST_NEEDS_ACKNOWLEDGEMENT: for_host(
        C.HOSTS_REACHABLE,
        TERMINAL,
        "A host that must be cleaned cannot be reached.",
        worded(
            "Bring the host back. If it is permanently lost, {}HOST=MACHINE-ID.",
            Remedy("annotate the SealCluster with sealcluster.io/acknowledge-lost: ", "pass --acknowledge-lost "),
        ),
    ),
    Reason.PREFLIGHT_FAILED: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "The host does not meet the requirements of the cluster.",
        "Run `sealcluster preflight`. It lists every check with its value, limit and remedy.",
    ),
    Reason.CLOCK_SKEW: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "The host's clock differs too much from the clocks of the other hosts, or from that of the machine that runs SealCluster.",
        "Set the clock, and run a time service such as chrony.",
    ),
    Reason.DUPLICATE_HOSTNAME: for_cluster(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "Two hosts have the same hostname.",
        "Rename one of them: hostnamectl set-hostname NAME.",
    ),
    Reason.DUPLICATE_MACHINE_ID: for_cluster(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "Two hosts have the same /etc/machine-id or installation. Either they are clones of one disk, or one machine is listed twice.",
        "List each machine once. Reinstall a clone of a host that has joined. "
        f"On any other clone, run `{NEW_MACHINE_ID}` as root, then reboot.",
    ),
    Reason.HOST_OF_ANOTHER_CLUSTER: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "The host belongs to another SealCluster.",
        "Remove the host from that cluster first, or correct the address. If that cluster's records are lost, "
        "`sealcluster recover --from-host` gets them back. Nothing has been changed on the host.",
    ),
    Reason.HOST_IDENTITY_CHANGED: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "A different machine answers at the address of the host: its machine ID is not the recorded one.",
        worded(
            "For a reinstalled host, run the command in the message. Otherwise correct its address, "
            "or remove its entry from spec.hosts and acknowledge the loss of the old machine with {} HOST=MACHINE-ID. "
            "Nothing has been changed on the new machine.",
            LOSS,
        ),
    ),
    Reason.NODE_ADDRESS_MISSING: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "A joined host does not have the address of its Node, or the one that the spec gives it.",
        "Give the host that address, or set its nodeIP to one that it has. The cluster then follows.",
    ),
    Reason.DISK_FULL: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "The host has too little free disk space.",
        "Free space on the file system that the message names.",
    ),
    Reason.LEFTOVERS_FOUND: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "The host has parts of another Kubernetes installation.",
        "Clean the host (run kubeadm reset and remove what the message lists), or use a fresh machine. To keep its cluster, see sealcluster adopt.",
    ),
    Reason.ADOPTION_REFUSED: for_cluster(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "The cluster or a host cannot be adopted or converted, or the spec asks for something that an adopted cluster cannot do.",
        "Do what the message says. sealcluster adopt lists everything that stands in the way.",
    ),
    Reason.ARCH_MISMATCH: for_host(
        C.PREFLIGHT_PASSED,
        TERMINAL,
        "An image is not available for the host's CPU architecture.",
        "Use an image for that architecture, or another machine.",
    ),
    Reason.CHECK_SCRIPT_FAILED: for_host(
        C.PREFLIGHT_PASSED,
        TRANSIENT,
        "The check script of the image rejected the host.",
        worded("Read the script's last lines {}. Usually a port is in use, or another container runtime is installed.", IN_LAST_FAILURE),
    ),
    Reason.UNSUPPORTED_IMAGE: for_cluster(
        C.IMAGE_AVAILABLE,
        TERMINAL,
        "An image is not a cluster image in the format of sealos with containerd, or it calls the sealos binary. "
        "Or no image, or more than one, has a root file system.",
        "Use a supported image. The message says what is unsupported.",
    ),
    Reason.IMAGE_NOT_FOUND: for_cluster(
        C.IMAGE_AVAILABLE,
        TERMINAL,
        "The image does not exist in the registry, or its file does not exist. A running cluster needs the image that its reference first meant.",
        "Correct the reference in spec.images, or push the image again. The message names the digest that the cluster needs.",
    ),
    Reason.IMAGE_PULL_FAILED: for_cluster(
        C.IMAGE_AVAILABLE,
        TRANSIENT,
        "The image could not be pulled.",
        "Check that the registry answers from where SealCluster runs, and that spec.pullSecretRefs is correct.",
    ),
    Reason.IMAGE_CORRUPT: for_cluster(
        C.IMAGE_AVAILABLE,
        TERMINAL,
        "Content of the image does not match its digest, or its archive is unsafe to unpack.",
        "Push or copy the image again. Do not use it as it is.",
    ),
    Reason.TEMPLATE_FAILED: for_cluster(
        C.IMAGE_AVAILABLE,
        TERMINAL,
        "A template of an image, or a config, cannot be rendered.",
        "Correct the config, or the environment variable that the message names with the file and the line.",
    ),
}
