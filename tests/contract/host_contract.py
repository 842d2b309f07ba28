"""Contract of every `HostPort`.

A case is an async function that gets a `Rig`: one unclaimed host, and the means to break it. Cases use only the port, so they can run on any
implementation. `CASES` lists them. A runner parametrizes over it and gives each case a new host;
`tests/sim/models/test_host_contract.py` runs them on the model.
"""

from contract import host_content, host_jobs, host_owner
from contract.rig import CASES

__all__ = ["CASES", "host_content", "host_jobs", "host_owner"]
