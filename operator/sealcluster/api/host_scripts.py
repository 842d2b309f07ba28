"""Scripts that prepare the operating system of hosts."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar

from pydantic import Field, StringConstraints, model_validator

from sealcluster.api.base import KEEPS_NULLS, ApiModel, Rule
from sealcluster.api.hosts import Host
from sealcluster.api.images import ConfigSource
from sealcluster.api.scalars import DnsLabel, Duration, Env, Labels


class HostScript(ApiModel):
    """Script that prepares hosts, such as with a data disk, a driver or a proxy. It runs as root, with the interpreter of its shebang
    or else with bash, and must be safe to repeat."""

    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            cel="has(self.script) != has(self.scriptFrom)",
            holds=lambda entry: (entry.script is None) != (entry.script_from is None),
            message="needs exactly one of script and scriptFrom",
        ),
    )

    name: DnsLabel
    """Name of the script. Under a new name, it runs again."""

    host_selector: Annotated[Labels | None, Field(json_schema_extra={KEEPS_NULLS: True})] = None
    """Labels that a host must all have in spec.hosts to get the script, as in a nodeSelector. Labels that only its Node has do not count.
    Default: all hosts."""

    script: Annotated[str, StringConstraints(max_length=65536)] | None = None
    """Text of the script, at most 65536 characters. To ask for a reboot, it creates the file
    /run/sealcluster-reboot. Use scriptFrom for secrets: everybody who can read the SealCluster can read this text."""

    script_from: ConfigSource | None = None
    """Secret or ConfigMap with the text of the script."""

    env: Env | None = None
    """Environment variables for the script. It runs again when they change."""

    timeout: Duration = "30m"
    """How long the script may run on a host.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    @model_validator(mode="before")
    @classmethod
    def _refuse_nulls_in_selector(cls, data: Any) -> Any:
        """Refuses a selector or a label without a value. Dropping it, like any other null, would select more hosts."""
        selector = data.get("hostSelector", {}) if isinstance(data, Mapping) else {}
        if selector is None:
            raise ValueError("hostSelector: is empty: name a label, or remove the field to select all hosts")
        if isinstance(selector, Mapping) and None in selector.values():
            raise ValueError('hostSelector: has a label without a value: give it one, or "" for the empty value')
        return data

    def selects(self, host: Host) -> bool:
        """Returns True if the script is for this host."""
        return host.has_labels(self.host_selector or {})
