"""Texts for spec.apiServer in scenarios."""

from __future__ import annotations

from simulator.model.api_server_files import UNKNOWN_FIELD
from simulator.simulation import Simulation

API_SERVER = {"authenticationFrom": {"secretKeyRef": {"name": "logins", "key": "oidc"}}}
"""spec.apiServer for the text that `set_issuer` stores."""
REFUSED = f"refused.example, {UNKNOWN_FIELD}: 1"
"""An issuer with whose file API servers do not start."""


def authentication(issuer: str) -> str:
    """Return an AuthenticationConfiguration. It restricts anonymous requests as far as the manual allows."""
    return (
        "apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\n"
        f"jwt: [{{issuer: {{url: {issuer}}}}}]\n"
        "anonymous: {enabled: true, conditions: [{path: /healthz}, {path: /livez}, {path: /readyz}]}\n"
    )


def set_issuer(sim: Simulation, issuer: str) -> None:
    """Store the authentication file for this issuer in its Secret."""
    sim.management.set("Secret", "logins", {"oidc": authentication(issuer)})
