"""Combines the registry options of a command with the settings that are stored for its cluster."""

from sealcluster.cli.options import RegistryOptions
from sealcluster.cli.state.records import Records
from sealcluster.cli.state.settings import Settings


def settings_for(records: Records | None, options: RegistryOptions, *, afresh: bool = False) -> Settings:
    """Returns the registry settings with these options. `afresh`: without the stored ones."""
    settings = Settings() if afresh or records is None else records.settings()
    return settings.updated(options.insecure_registry, options.registry_ca, options.mirror)
