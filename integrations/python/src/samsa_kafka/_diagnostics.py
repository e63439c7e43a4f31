"""What the broker has observed of an application (docs/guides/developing/findings.md)."""

import re
from dataclasses import dataclass, field, fields
from typing import Any, Literal


@dataclass(frozen=True)
class SuggestedCommand:
    """A shell command that helps to confirm or fix a finding."""

    description: str
    """What the command is for, and when to run it."""
    command: str
    """The command line. A word in capitals, such as `VALUE`, is a placeholder."""


@dataclass(frozen=True)
class FindingAction:
    """A fix that a program can apply: move a group past a record that it has repeatedly failed on."""

    type: Literal["skip-record"]
    group_id: str
    topic: str
    partition: int
    offset: int
    """The offset of the record to skip."""


@dataclass(frozen=True)
class Finding:
    """A likely mistake in an application. Fields that do not apply are None."""

    code: str
    """A stable name, such as `poison-pill`."""
    status: Literal["warning", "note"]
    """A note describes behaviour that can be intentional."""
    text: str
    advice: str
    """The fix, in the config names of the client's library."""
    commands: tuple[SuggestedCommand, ...]
    action: FindingAction | None
    client_id: str | None
    library: str | None
    group_id: str | None
    transactional_id: str | None
    topic: str | None
    partition: int | None
    offset: int | None

    def __str__(self) -> str:
        commands = "".join(f"\n  {each.description}: {each.command}" for each in self.commands)
        return f"{self.status} ({self.code}): {self.text} {self.advice}{commands}"


@dataclass(frozen=True)
class Client:
    """The connections that share a client ID, library, principal and host."""

    client_id: str
    library: str | None
    """Such as `librdkafka 2.16.0`. None if the client does not identify itself."""
    principal: str
    host: str
    connections: int
    """0 for a client that has disconnected within the last minute."""
    produces: list[str]
    consumes: list[str]
    groups: list[str]
    requests_per_second: float
    errors: list[dict[str, Any]]
    """The latest errors, each with `api`, `error`, `count` and `timestampMs`."""


@dataclass(frozen=True)
class TracedRequest:
    """A completed request, without record contents or credentials."""

    sequence: int
    """Increases with each request."""
    node_id: int
    api: str
    api_version: int
    client_id: str
    topics: list[str]
    partitions: list[dict[str, Any]]
    """Each has `topic`, `partition`, `offset`, `endOffset`, `records`, `bytes` and `error`."""
    group_id: str | None
    transactional_id: str | None
    error: str | None
    """The first error in the response."""
    timestamp_ms: float
    duration_ms: float
    request: dict[str, Any] | None = field(repr=False)
    """The decoded body, with names in camel case. None if it is large, or if the API can carry secrets."""
    response: dict[str, Any] | None = field(repr=False)


def decode[T](kind: type[T], values: dict[str, Any]) -> T:
    """Builds one of these dataclasses from JSON, whose names are in camel case. Ignores other fields."""
    names = [each.name for each in fields(kind)]  # type: ignore[arg-type]
    return kind(*(values[re.sub(r"_(.)", lambda match: match[1].upper(), name)] for name in names))


def decode_finding(values: dict[str, Any]) -> Finding:
    commands = tuple(decode(SuggestedCommand, each) for each in values["commands"])
    action = None if values["action"] is None else decode(FindingAction, values["action"])
    return decode(Finding, {**values, "commands": commands, "action": action})
