"""Starts the command line."""

import gc


def main() -> None:
    """Runs the command line. Imports make many objects and no garbage, so the collector looks less often than by default."""
    gc.set_threshold(100_000)
    from sealcluster.cli.main import app  # noqa: PLC0415 - after the setting

    app()
