from typing import Literal

from ._process import Duration, Process, milliseconds


class Fault:
    """An injected fault. In a `with` statement, it is removed at the end of the block."""

    def __init__(self, process: Process, fault_id: int) -> None:
        self._process = process
        self._id = fault_id

    @property
    def fired(self) -> int:
        """The number of requests affected so far. Available until the next reset."""
        return int(self._process.call("GET", "faults", self._id)["fired"])

    def wait(self, times: int = 1, *, timeout: Duration | None = None) -> None:
        """Waits until the fault has affected `times` requests."""
        self._process.call("POST", "faults", self._id, "wait", times=times, timeoutMs=self._process.timeout_ms(timeout))

    def remove(self) -> None:
        """Ends the fault, and releases the requests that it holds."""
        self._process.call("DELETE", "faults", self._id)

    def __enter__(self) -> "Fault":
        return self

    def __exit__(self, *exception: object) -> None:
        self.remove()


class Faults:
    """The faults of all brokers, or of one node."""

    def __init__(self, process: Process, node_id: int | None = None) -> None:
        self._process = process
        self._node_id = node_id

    def inject(
        self,
        *,
        api: str | None = None,
        topic: str | None = None,
        client_id: str | None = None,
        count: int | None = None,
        after: bool = False,
        error: str | None = None,
        delay: Duration | None = None,
        barrier: bool = False,
        disconnect: bool = False,
        black_hole: bool = False,
        refuse_writes: Literal["ENOSPC", "EIO"] | None = None,
    ) -> Fault:
        """Applies one effect to the requests that match `api`, `topic` and `client_id`.

        Args:
            api: Kafka's name for the API, such as `Produce`, `Fetch` or `JoinGroup`.
            topic: A topic that the request names.
            client_id: The client's `client.id`. The methods of `Broker` are affected only if this is `samsa-embedded`.
            count: How many requests are affected. Default: all.
            after: Processes the request first, so that only its response is affected.
            error: Responds with this Kafka error, such as `NOT_LEADER_OR_FOLLOWER`.
            delay: Delays the request, on the broker's clock.
            barrier: Holds the request until the fault is removed.
            disconnect: Closes the connection without a response.
            black_hole: Never responds, and keeps the connection open.
            refuse_writes: Fails disk writes with this error. In a cluster, use the faults of one node.
        """
        response = self._process.call(
            "POST",
            "faults",
            nodeId=self._node_id,
            api=api,
            topic=topic,
            clientId=client_id,
            count=count,
            after=after or None,
            error=error,
            delayMs=None if delay is None else milliseconds(delay),
            barrier=barrier or None,
            disconnect=disconnect or None,
            blackHole=black_hole or None,
            refuseWrites=refuse_writes,
        )
        return Fault(self._process, response["id"])

    def clear(self) -> None:
        """Removes all faults."""
        self._process.call("DELETE", "faults", nodeId=self._node_id)
