"""What the models of the status are made of: their base class, and bounded texts and numbers."""

from typing import Annotated

from pydantic import ConfigDict, Field, StringConstraints

from sealcluster.api.base import ApiModel

Time = Annotated[str, StringConstraints(max_length=40), Field(json_schema_extra={"format": "date-time"})]
"""Time in UTC as in RFC 3339, with whole seconds, such as 2026-01-31T12:00:00Z."""

Name = Annotated[str, StringConstraints(max_length=253)]
Short = Annotated[str, StringConstraints(max_length=256)]
Count = Annotated[int, Field(ge=0, json_schema_extra={"format": "int64"})]


class StatusModel(ApiModel):
    """Base class of the models in the status. Unknown fields are ignored."""

    model_config = ConfigDict(extra="ignore")
