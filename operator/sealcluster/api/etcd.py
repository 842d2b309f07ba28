"""Settings of etcd: its snapshots, and backups of the cluster in an S3 store."""

from enum import StrEnum
from typing import Annotated

from pydantic import Field, Strict

from sealcluster.api.base import ApiModel
from sealcluster.api.messages import matching
from sealcluster.api.references import KeyRef, SecretRef
from sealcluster.api.scalars import Duration

S3Endpoint = Annotated[
    str,
    matching(
        r"^https?://[a-zA-Z0-9]([-.a-zA-Z0-9]*[a-zA-Z0-9])?(:[0-9]{1,5})?/?$",
        "must be a URL without a path, such as https://s3.example.com",
        max_length=253,
    ),
]
"""URL of an S3 server, without a path."""

BucketName = Annotated[
    str,
    matching(
        r"^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$",
        "must consist of 3 to 63 lower-case letters, digits, '-' and '.'",
        max_length=63,
    ),
]
"""Name of an S3 bucket."""

AgeRecipient = Annotated[
    str,
    matching(
        r"^age1[02-9ac-hj-np-z]{58}$",
        "must be a classic age public key (age1…), not a post-quantum one (age1pq1…): make one with age-keygen -pq=false",
        max_length=2048,  # a post-quantum key must get the sentence above, and the length is checked first
    ),
]
"""Classic public key of age, as `age-keygen -pq=false` prints it."""


class Snapshots(ApiModel):
    """Snapshots of etcd on the disks of the control-plane hosts. Each one is verified by a test restore before it counts."""

    interval: Duration = "6h"
    """Time between two snapshots of a control-plane host.
    Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    keep: Annotated[int, Strict(), Field(ge=1, le=100)] = 5
    """Number of newest snapshots that each control-plane host keeps. It also keeps one for each day of the last week, while its disk has room."""


class AddressingStyle(StrEnum):
    """Where the URLs of an S3 store name the bucket."""

    PATH = "Path"
    VIRTUAL_HOST = "VirtualHost"


class Backup(ApiModel):
    """Backups in an S3 store. Each one holds a snapshot of etcd and all records of the cluster, encrypted for your own keys."""

    endpoint: S3Endpoint
    """URL of the S3 server, such as https://s3.example.com. Any compatible server works."""

    bucket: BucketName
    """Name of the bucket. It must exist."""

    addressing_style: AddressingStyle | None = None
    """Path: ENDPOINT/BUCKET. VirtualHost: BUCKET.ENDPOINT, which Alibaba's OSS and Tencent's COS demand. Default: Path."""

    prefix: Annotated[
        str,
        matching(
            r"^([-._a-zA-Z0-9]+(/[-._a-zA-Z0-9]+)*)?$",
            "must be a path such as backups/clusters, without '/' at its start or end",
            max_length=256,
        ),
    ] = ""
    """Folder in the bucket. Several clusters may share it: each one has a folder of its own inside."""

    region: Annotated[str, matching(r"^[-a-zA-Z0-9]+$", "must consist of letters, digits and '-'", max_length=64)] = "us-east-1"
    """Region of the bucket. Most servers of your own accept the default."""

    credentials_secret_ref: SecretRef
    """Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY."""

    ca_secret_ref: KeyRef | None = None
    """Key of a Secret with CA certificates (PEM) to trust for the endpoint, in addition to the system's."""

    recipients: Annotated[tuple[AgeRecipient, ...], Field(min_length=1, max_length=16)]
    """The classic age public keys (age1…, not age1pq1…) for which backups are encrypted. Each of their private keys opens a backup. Keep
    these outside of the cluster: SealCluster never needs them."""

    keep: Annotated[int, Strict(), Field(ge=1, le=1000)] = 30
    """Number of newest backups to keep, beside one for each day of the last week. Others are deleted after a new one was stored."""

    max_age: Duration | None = None
    """Also delete backups that are older than the newest one by more than this time, even daily ones. Default: no limit."""


class Etcd(ApiModel):
    """Settings of the cluster's etcd."""

    snapshots: Snapshots = Snapshots()
    """Snapshots of etcd on the disks of the control-plane hosts."""

    backup: Backup | None = None
    """Copies of these snapshots outside of the cluster, with everything else that is needed to restore it. Default: none."""

    automatic_backups: Annotated[bool, Strict()] | None = None
    """Keep the newest backups, encrypted and signed, on up to two workers and in the state directory of the CLI. A lost control plane is
    rebuilt from them. False deletes them. Default: true."""
