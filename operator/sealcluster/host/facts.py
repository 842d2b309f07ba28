"""Builds the facts script and parses its output into `HostFacts`."""

from __future__ import annotations

import base64
import binascii
import re
from collections.abc import Callable, Iterable, Mapping

from sealcluster.api.hosts import MAX_KUBELET_SETTINGS
from sealcluster.api.registration import Registration
from sealcluster.api.scalars import is_ipv4
from sealcluster.core.facts import ContainerLimits, HostFacts, ManagedFile
from sealcluster.core.images.needs import POD_DATA, USUAL
from sealcluster.core.images.resolved import VERSION
from sealcluster.core.objects import printable
from sealcluster.core.ops import Value
from sealcluster.core.paths import API_SERVER_FILES
from sealcluster.core.ports import FactsQuery
from sealcluster.core.safety.redact import whole_words
from sealcluster.host import host_records, linux
from sealcluster.host.data_markers import parse_data, parse_mounts
from sealcluster.host.etcd import parse_etcd
from sealcluster.host.health import with_test_results
from sealcluster.host.image_content import content_values, parse_content
from sealcluster.host.known_platform import Platform
from sealcluster.host.network_probe import parse_pod_probe, parse_probe, probe_lines
from sealcluster.host.network_traces import parse_traces
from sealcluster.host.next_boot import parse_next_boot
from sealcluster.host.output import sections, text
from sealcluster.host.scripts import Layout, invocation
from sealcluster.host.service_additions import parse_additions
from sealcluster.images.digest import is_hex
from sealcluster.ssh.shell import Script

_NOT_IN_IDS = re.compile(r"[^0-9A-Za-z-]")
"""Characters to replace in machine and boot ids. These ids appear in commands that users paste into a shell."""
_SHARED_CHASSIS = ("25", "28", "29")
"""SMBIOS' chassis types for several machines: multi-system chassis, blade, and blade enclosure."""
_ERROR = re.compile(r"^([EF][0-9]{4} |panic: |containerd: |[Ee]rror)|level=(error|fatal)")
_TIMESTAMP = re.compile(r'^([IWEF][0-9]{4} [^\]]*\] |time="[^"]*" )')
"""The start of a line of klog or logrus. With it, the status would change at every restart."""

FACTS_LIMIT = 4 << 20
"""Maximum size of the facts script's output in bytes. A host with 2,000 managed files needs a tenth of it.
An operator of 2,000 hosts must not keep larger answers in memory."""
POD_WAIT = 17
"""Seconds for which an observation waits for each of its two test pods. A later one reports a slower pod."""
MAX_NAME = 253
MAX_WORD = 64
MAX_LINE = 300
MAX_OBSTACLES = 10
MAX_LEFTOVERS = 100
"""Upper limits (characters, entries) for values that a host reports. They end up in status and messages, and a host must not inflate those."""


def facts_script(layout: Layout, query: FactsQuery, nonce: str, known: Platform | None = None) -> Script:
    """The script that gathers the facts for `query`. It may leave out what is `known`, but not for preflight: users act on that."""
    needs = USUAL | query.needs
    values: dict[str, Value] = {
        "R": layout.prefix,
        "N": nonce,
        "UNITS": " ".join(unit if "." in unit else f"{unit}.service" for unit in query.units),
        "FILES": [path.removeprefix("/") for path in query.files],
        "DIRECTORIES": [path for path in query.directories if path.isprintable()],  # users write them, and each must be one line
        "PROBE": [*(f"{address} {port}" for address, port in query.probe), *(" ".join(map(str, balancer)) for balancer in query.balancers)],
        "NETWORK": probe_lines(query.network),
        "STATIC_PODS": [f"{name} {port:04X}" for name, port in query.static_pods],
        "PROXIES": [f"{name} {port:04X}" for name, port in query.proxies],
        "REGISTRIES": [f"{unit} {port:04X}" for unit, port in query.registries],
        "POD_WAIT": POD_WAIT,
        "REGISTRY": query.registry,
        "VOLUMES": list(query.volumes),
        "PORTS": " ".join(f"{port:04X}" for port in query.ports),
        "TOOLS": " ".join(sorted(needs.commands)),
        "MODULES": " ".join(sorted(needs.modules)),
        "WRITABLE": " ".join(sorted(needs.paths)),
        "VIP": query.vip,
        "WANT_ADDRESS": query.ssh_address,
        "WANT_ETCD": query.etcd,
        "WANT_POD": query.pod,
        "WANT_CERTS": query.certificates,
        "WANT_FITNESS": query.fitness or query.preflight,
        "WANT_PREFLIGHT": query.preflight,
        "WANT_REBOOT": query.reboot,
        "WANT_NEXT_BOOT": query.next_boot,
        "KNOWN_PLATFORM": "" if known is None or query.preflight else known.stamp,
    }
    return invocation("facts", values | content_values(query.rootfs))


def parse_facts(output: bytes, nonce: str, query: FactsQuery, sent: float, started: float, known: Platform | None = None) -> HostFacts:
    """Parse the script's output. Raises ValueError if it is incomplete, or if a shutdown has made it unreliable."""
    raw = _whole_sections(output, nonce, known)
    texts = {title: text(content) for title, content in raw.items()}

    def lines(title: str) -> list[str]:
        return [line for line in texts.get(title, "").splitlines() if line]

    def word(title: str, limit: int = MAX_WORD) -> str:
        return printable(texts.get(title, ""), limit)

    journal, jobs = host_records.journal_and_jobs(lines("journal"), lines("jobs"))
    owner = host_records.owner(texts.get("owner", ""))
    replies = [line.split() for line in lines("answers")]
    answers, refused = (frozenset((f[0], linux.integer(f[1])) for f in replies if len(f) == words) for words in (2, 3))
    addresses = linux.addresses(lines("addresses"))
    needs = USUAL | query.needs
    has_shared_serial = word("chassis_type") in _SHARED_CHASSIS and word("product_serial") == word("chassis_serial")
    noexec, noexec_data = _noexec(lines("noexec"))
    facts = HostFacts(
        machine_id=_NOT_IN_IDS.sub("_", word("machine-id")),
        hostname=word("hostname", MAX_NAME),
        boot_id=_NOT_IN_IDS.sub("_", word("boot-id")),
        arch=printable(linux.oci_arch(texts["arch"].strip()), MAX_WORD),
        skew=linux.timestamp(texts["date"]) - (sent + started) / 2,
        hardware_id=_NOT_IN_IDS.sub("_", word("hardware-id")),
        serial_number="" if has_shared_serial else word("product_serial"),
        cpus=linux.integer(texts.get("cpus", "")) or 1,
        memory_mib=linux.integer(texts.get("memory", "")) // 1024,
        cgroup=2 if "cgroup2" in raw else 1,
        systemd=linux.systemd_version(texts.get("systemd", "")),
        ipvs="ipvs" in raw,
        modules_missing=needs.modules.intersection(lines("modules")),
        modules_forbidden=_forbidden_modules(needs.modules, lines),
        tools_missing=needs.commands.intersection(lines("tools")),
        read_only=needs.paths.intersection(lines("read-only")),
        asked=query.needs,
        distribution=linux.distribution(lines("os-release")),
        kernel=word("kernel"),
        cgroup_controllers=linux.cgroup_controllers(lines("controllers")),
        namespaces_missing=tuple(word("namespaces").split()),
        disks=linux.disks(lines("disks")) | linux.data_disks(lines("data-disks")),
        inodes=linux.inodes(texts.get("inodes", "")),
        addresses=addresses,
        ipv6_beside=linux.ipv6_beside(lines("addresses")),
        ssh_address=next((found for found in lines("own-addresses") if found in addresses and ":" not in found), ""),
        ipv6_default_route=any(line.startswith("default ") for line in lines("routes-ipv6")),
        routes=linux.routes(lines("routes"), [*lines("route-tables"), *lines("routes-ipv6")]),
        default_routes=linux.default_routes(lines("routes"), lines("route-tables")),
        is_in_vip_network=bool(lines("vip-device")) if "vip-device" in raw else None,
        vip_owner=_vip_owner(query, word("vip-owner")),
        container=_container_limits(texts),
        swap_mib=linux.integer(texts.get("swap", "")) // 1024,
        noexec=noexec,
        noexec_data=noexec_data,
        occupied=tuple(printable(line, MAX_LINE) for line in lines("occupied")[:MAX_LEFTOVERS]),
        dns_before_hosts_file=linux.dns_before_hosts_file(texts.get("name-sources", "")),
        listening=linux.ports([line.removesuffix("+") for line in lines("listening")]),
        holders={port: printable(holder, MAX_LINE) for port, holder in linux.holders(lines("holders")).items()},
        answers=answers,
        unanswered=frozenset(query.probe) - answers,
        refused=refused & frozenset(query.probe),
        nameservers=linux.nameservers(lines("resolv")),
        pod_nameservers=linux.pod_nameservers(lines("pod-resolv")) if "pod-resolv" in raw else None,
        has_resolved="resolved" in raw,
        firewalls=tuple(name for name in ("firewalld", "ufw") if name in raw),
        firewall_intact="firewall-intact" in raw,
        reboot_requested=bool(lines("reboot-request")),
        reboot_required=bool(lines("reboot")),
        shutdown_at=linux.shutdown_time(lines("shutdown-schedule")),
        shutting_down="shutting-down" in raw,
        shutdown_blocked="shutdown-blocked" in raw,
        next_boot=parse_next_boot(lines) if "next-boot" in raw else None,
        directories_missing=frozenset(lines("directories-missing")) & frozenset(query.directories),
        leftovers=tuple(printable(line, MAX_LINE) for line in lines("leftovers")[:MAX_LEFTOVERS]),
        traces=parse_traces(lines) if "trace-links" in raw else None,
        additions=parse_additions(lines) if "extra-flags" in raw else None,
        owner=owner,
        generation=host_records.generation(texts.get("generation", ""), owner),
        node_address=host_records.node_address(texts.get("kubelet-flags", "")),
        node_ipv6=host_records.node_ipv6(texts.get("kubelet-flags", "")),
        kubelet_flags=host_records.kubelet_flags(texts.get("kubelet-flags", "")),
        registration=Registration.parse(texts.get("registration", "")),
        kubelet_patch=texts.get("kubelet-patch", "").strip()[:MAX_KUBELET_SETTINGS],
        lacks_curl="no-curl" in raw,
        lacks_openssl="no-openssl" in raw,
        timer_failure=texts.get("timer-failure", "").strip()[:MAX_LINE],
        has_protection_mark="protects-hosts" in raw,
        has_dns_patch="dns-patch" in raw,
        kubelet_capacity=texts.get("kubelet-capacity", "").strip()[:MAX_KUBELET_SETTINGS],
        fence=host_records.fence(texts.get("fence", "")),
        journal=journal,
        jobs=jobs,
        parts=frozenset(name for name in lines("parts") if is_hex(name)),
        moved_tags=host_records.moved_tags(lines("moved-tags")),
        deliveries=host_records.deliveries(lines("deliveries"), lines("unneeded")),
        files=_files(lines("managed"), lines("digests"), query),
        content=parse_content(lines, query.rootfs, shared_kernel="shared-kernel" in raw),
        hosts_block=host_records.hosts_block(text(raw.get("hosts", b""))),
        hosts_overridden="hosts-overridden" in raw,
        units=linux.units(texts.get("units", ""), query.units),
        unit_errors={unit: _last_error(unit, lines(f"unit-log {unit}")) for unit in query.units if f"unit-log {unit}" in raw},
        starting_units=_never_restarted(query.units, word),
        missing_resolver=word("missing-resolver"),
        unwritable=tuple(printable(line, MAX_WORD) for line in lines("unwritable")[:4]),
        data=parse_data(lines),
        mounts=parse_mounts(lines),
        registry_empty="registry-empty" in raw,
        proxy_error=_proxy_error(lines("network")),
        pod_crashes=_crashes(query, lines),
        damaged_manifests=frozenset(f"{name}.yaml" for name, _ in query.static_pods if f"damaged-manifest {name}.yaml" in raw),
        own_elections=frozenset(lines("own-elections")),
        manifests=frozenset(lines("manifests")),
        pod_images=host_records.pod_images(lines("pod-images")),
        static_pods=host_records.static_pods(lines("digests")),
        balancer_crash=_crash(lines("balancer-container")),
        network_probe=parse_probe(query.network, lines("network")),
        pod_probe=parse_pod_probe(query.network, lines("network")),
        kubelet_server=word("kubelet-server"),
        api_addresses=tuple(sorted(filter(is_ipv4, set(texts.get("api-addresses", "").split()[:100])))),
        kubelet_certificate=text(raw.get("kubelet-certificate", b"")).strip(),
        previous_versions=frozenset(line for line in lines("previous-versions") if VERSION.fullmatch(line)),
        certificates=_certificates(raw),
        etcd=parse_etcd(*(texts.get(f"etcd-{part}", "") for part in ("status", "members", "flags", "data"))) if query.etcd else None,
        etcd_divergence=word("etcd-divergence", MAX_LINE),
        peer_address=word("etcd-peer") if query.etcd else "",
        snapshots=host_records.snapshots(lines("snapshots")),
        backups=host_records.backups(lines("backups")),
    )
    return with_test_results(facts, lines, query)


def _whole_sections(output: bytes, nonce: str, known: Platform | None) -> dict[str, bytes]:
    """Return the sections of the output, and those that it has left out because they are `known`."""
    blocks = sections(output, nonce)
    if not blocks or blocks[-1][0] != "end":
        raise ValueError("the output is incomplete")
    raw = dict(reversed(blocks))
    if "stopping" in raw:
        raise ValueError("the host is shutting down")
    return raw if known is None else known.complete(raw)


def _forbidden_modules(modules: frozenset[str], lines: Callable[[str], list[str]]) -> dict[str, tuple[str, ...]]:
    """Return the obstacles of those of the modules that have some."""
    reported = {module: lines(f"module-obstacles {module}")[:MAX_OBSTACLES] for module in modules}
    return {module: tuple(printable(line, MAX_LINE) for line in found) for module, found in reported.items() if found}


def _vip_owner(query: FactsQuery, reported: str) -> str:
    """Return who has the VIP. That is only known if the host has just tried to connect to it."""
    return reported if any(address == query.vip for address, _ in query.probe) else ""


def _container_limits(texts: Mapping[str, str]) -> ContainerLimits | None:
    """Return the limits of a container from the sections of the output, or None for another host."""
    if "container" not in texts:
        return None
    words = texts["container"].split()
    return ContainerLimits(
        has_user_namespace="user-namespace" in words,
        has_kmsg="no-kmsg" not in words,
        may_forward="no-forwarding" not in words,
        may_nest="no-nesting" not in words,
        fixed_sysctls=tuple(re.findall(r"(?m)^[a-z][a-z_.]{1,40}=[0-9]{1,10}$", texts.get("fixed-sysctls", ""))[:6]),
        fixed_conntrack_max=linux.integer(texts["fixed-conntrack"]) if "fixed-conntrack" in texts else None,
        machine_cpus=linux.integer(texts.get("machine-cpus", "")),
    )


def _noexec(lines: list[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Split the directories with noexec into those of the cluster's programs and those of the pods' files."""
    of_programs = tuple(printable(line, MAX_LINE) for line in lines[:MAX_LEFTOVERS] if line not in POD_DATA)
    return of_programs, tuple(directory for directory in POD_DATA if directory in lines)


def _quoted(line: str, limit: int) -> str:
    """Return the beginning of what another process has said."""
    return printable(whole_words(line, limit), limit)


def _never_restarted(units: Iterable[str], word: Callable[[str], str]) -> tuple[str, ...]:
    """Return the units for which systemd has reported no restart. Only those that are not up are asked."""
    return tuple(unit for unit in units if word(f"unit-restarts {unit}") == "0")


def _last_error(unit: str, log: list[str]) -> str:
    """Return the last line of a unit's log that is an error, else the last one of its own. systemd's lines come last of all."""
    own = [line for line in log if not line.startswith((f"{unit}.service: ", "Start", "Stop", "Failed to start "))]
    errors = [line for line in own if _ERROR.search(line)]
    line = (errors or own or log or [""])[-1]
    return _quoted(_TIMESTAMP.sub("", line), 2 * MAX_LINE)


def _proxy_error(probe: list[str]) -> str:
    """Return the error of kube-proxy that a failed probe has printed, without the fields that say where in its code that was."""
    log = [line.removeprefix("kube-proxy ").partition(" logger=")[0] for line in probe if line.startswith("kube-proxy ")]
    return _last_error("kube-proxy", log).replace('\\"', '"')


def _crashes(query: FactsQuery, lines: Callable[[str], list[str]]) -> dict[str, str]:
    """Return the crash of each static pod that has one."""
    return {name: crash for name, _ in query.static_pods if (crash := _crash(lines(f"static-pod {name}")))}


def _crash(lines: list[str]) -> str:
    """`lines`: a container's name, restarts, exit code and the runtime's message, then its log. 143 is the end that kubelet asks for."""
    found = re.fullmatch(r"([-a-z0-9]{1,63}) [1-9][0-9]* (-?[1-9][0-9]{0,9})(?: (.*))?", lines[0]) if lines else None
    if found is None or found[2] == "143":
        return ""
    said = " / ".join(_quoted(_words_of(line), MAX_LINE) for line in lines[1:][-3:] or [found[3] or "it printed nothing"])
    return f"{found[1]} keeps crashing (exit code {found[2]}): {said}"


def _words_of(line: str) -> str:
    """Return the message and the error in a line of etcd's log, which is JSON and may be cut off. Other lines stay as they are."""
    line = re.sub(r" \{ClusterID:.*\]\}", "", line)  # a dump of all members would crowd out the error
    return ": ".join(re.findall(r'"(?:msg|error)":"((?:[^"\\]|\\.)*)', line)) if line.startswith('{"level":') else line


def _files(managed: list[str], digests: list[str], query: FactsQuery) -> dict[str, ManagedFile]:
    actual = {"/" + line[66:]: line[:64] for line in digests}
    found = {path: ManagedFile("", actual.get(path)) for path in query.files}
    found |= {path: ManagedFile("", digest) for path, digest in actual.items() if path.startswith(f"{API_SERVER_FILES}/")}
    found |= {line[66:]: ManagedFile(line[:64], actual.get(line[66:])) for line in managed if len(line) > 66}
    return found


def _certificates(raw: dict[str, bytes]) -> dict[str, str]:
    found: dict[str, str] = {}
    for title, content in raw.items():
        kind, _, name = title.partition(" ")
        if kind == "certificate":
            found[name] = text(content) + "\n"
        elif kind == "kubeconfig" and content.strip():
            try:
                found[name] = base64.b64decode(content.strip(), validate=True).decode()
            except (binascii.Error, UnicodeDecodeError):
                found[name] = ""  # no readable certificate in it: an empty one counts as invalid and is issued again
    return found
