"""Creates the registry's password files."""

import hashlib
from functools import lru_cache

import bcrypt

COST = 4
"""bcrypt's lowest cost factor. The registry hashes the password for every request, and our random passwords are too long to guess at any cost."""
NOBODY = "# spec.registry.push is Closed\n"
"""A file without users. In place of a missing file, the registry would make up a user."""


@lru_cache(maxsize=1024)
def htpasswd(user: str, password: str) -> str:
    """Return one ``user:bcrypt`` line. The salt follows from the login, so that a host's file can be compared."""
    salt = hashlib.sha256(f"htpasswd {user}:{password}".encode()).hexdigest()[:21]
    return f"{user}:{bcrypt.hashpw(password.encode(), f'$2b${COST:02}${salt}.'.encode()).decode()}\n"
