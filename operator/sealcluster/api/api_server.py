"""Configuration files of the API server (`spec.apiServer`)."""

from collections.abc import Mapping
from typing import NamedTuple

from sealcluster.api.base import ApiModel
from sealcluster.api.images import ConfigSource


class FileType(NamedTuple):
    """One of the API server's configuration files."""

    field: str
    """Its field in spec.apiServer."""
    flag: str
    """The API server's flag that names it."""
    kind: str
    """The kind of its document."""


AUTHENTICATION = FileType("authenticationFrom", "authentication-config", "AuthenticationConfiguration")
AUDIT_POLICY = FileType("auditPolicyFrom", "audit-policy-file", "Policy")
ADMISSION = FileType("admissionFrom", "admission-control-config-file", "AdmissionConfiguration")


class ApiServer(ApiModel):
    """Configuration files of the API server. A changed text reaches one control-plane host after another. If the first API server refuses
    it, that host returns to its former files, and no other host is changed."""

    authentication_from: ConfigSource | None = None
    """Secret or ConfigMap with an AuthenticationConfiguration, for logins with OIDC. Needs Kubernetes v1.30 or newer."""

    audit_policy_from: ConfigSource | None = None
    """Secret or ConfigMap with the Policy of the audit log. It replaces the policy of the image or of SealCluster."""

    admission_from: ConfigSource | None = None
    """Secret or ConfigMap with an AdmissionConfiguration, for example with the defaults of Pod Security."""

    @property
    def sources(self) -> Mapping[FileType, ConfigSource]:
        """Where the text of each file is. Files that are not set are left out."""
        fields = {AUTHENTICATION: self.authentication_from, AUDIT_POLICY: self.audit_policy_from, ADMISSION: self.admission_from}
        return {file: source for file, source in fields.items() if source is not None}
