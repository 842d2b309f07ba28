"""Recognises certificates and keys in the binary formats that Windows exports, for which "save it as UTF-8" would be futile."""

import re

_SEQUENCE = re.compile(rb"\x30(?:[\x00-\x80]|\x81.|\x82..|\x83...)", re.DOTALL)
"""The tag and the length with which each of these formats begins."""
_FORMATS = (
    (rb"\x30[\x81-\x83]", "a binary (DER) certificate", "x509 -inform der"),
    (rb"\x06\x09\x2a\x86", "a binary PKCS #7 bundle", "pkcs7 -inform der -print_certs"),
    (rb"\x02\x01\x03", "a PKCS #12 archive", "pkcs12 -nokeys"),
    (rb"\x02\x01[\x00\x01]", "a binary (DER) private key", "pkey -inform der"),
)
"""The start of each format's first element, which no text has, its name, and the arguments of openssl that convert it."""


def how_to_convert(data: bytes) -> str | None:
    """Returns a sentence with the format of the data and the command that makes PEM of it, or None for other data."""
    header = _SEQUENCE.match(data)
    if header is None:
        return None
    for start, name, arguments in _FORMATS:
        if re.match(start, data[header.end() :]):
            return f"it is {name}, so convert it to PEM: openssl {arguments} -in FILE -out FILE.pem"
    return None
