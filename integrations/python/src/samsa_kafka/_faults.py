import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Literal

from ._errors import SamsaAssertionError, SamsaError, SamsaTimeoutError
from ._process import Duration, Process, milliseconds


class Fault:
    """An injected fault. In a `with` statement, it is removed at the end of the block."""

    def __init__(self, process: Process, fault_id: int) -> None:
        self._process = process
        self._id = fault_id
        self._is_removed = False

    @property
    def fired(self) -> int:
        """The number of requests affected so far. Available until the next reset."""
        return int(self._process.call("GET", "faults", self._id)["fired"])

    def wait(self, times: int = 1, *, timeout: Duration | None = None) -> None:
        """Waits until the fault has affected `times` requests."""
        self._process.call("POST", "faults", self._id, "wait", times=times, timeoutMs=self._process.timeout_ms(timeout))

    def release(self, *, disconnect: bool = False) -> None:
        """Resumes the requests that the fault holds now, or closes their connections. The fault stays active."""
        self._process.call("POST", "faults", self._id, "release", disconnect=disconnect)

    def remove(self) -> None:
        """Ends the fault, and releases the requests that it holds."""
        self._is_removed = True
        self._process.call("DELETE", "faults", self._id)

    def _serve(self, callback: Callable[[], object]) -> None:
        """Runs the callback for each held request. Ends with the fault, which a reset makes unknown to the broker."""
        calls = 0
        with suppress(SamsaError):
            while not self._is_removed:
                with suppress(SamsaTimeoutError):
                    self.wait(calls + 1, timeout=1)
                    # A release resumes all held requests, so first run the callback for any that arrive meanwhile.
                    while calls < self.fired:
                        calls += 1
                        try:
                            callback()
                        except BaseException as failure:  # pytest.fail does not raise an Exception.
                            self._process.callback_failures.append(failure)
                    self.release()

    def __enter__(self) -> Fault:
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
        partition: int | None = None,
        client_id: str | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
        nth: int | None = None,
        count: int | None = None,
        probability: float | None = None,
        seed: int | None = None,
        has_records: bool = False,
        after: bool = False,
        optional: bool = False,
        error: str | None = None,
        status: int | None = None,
        delay: Duration | None = None,
        barrier: bool = False,
        callback: Callable[[], object] | None = None,
        disconnect: bool = False,
        black_hole: bool = False,
        refuse_writes: Literal["ENOSPC", "EIO"] | None = None,
    ) -> Fault:
        """Applies one effect to the requests that match all selectors. The test fails if it never fires.

        Args:
            api: Kafka's name for the API, such as `Produce`, `Fetch` or `JoinGroup`; or `SchemaRegistry`.
            topic: A topic that the request names. An `error` spares the other topics in the same request.
            partition: A partition of `topic`.
            client_id: The client's `client.id`. The methods of `Broker` are affected only if this is `samsa-embedded`.
            group: The group that the request names. Fetch and Produce name none.
            transactional_id: The transactional ID that the request names.
            nth: Starts at the nth matching request, counting from 1.
            count: How many requests are affected. Default: all, or one with `nth`.
            probability: The share of matching requests that is affected, above 0 and up to 1.
            seed: With `probability`, the same seed selects the same requests. Default: 0.
            has_records: With `after`, selects only the fetch responses that contain records.
            after: Processes the request first, so that only its response is affected.
            optional: Lets the test pass even if the fault never fires.
            error: Responds with this Kafka error, such as `NOT_LEADER_OR_FOLLOWER`.
            status: Responds with this HTTP status code. Only for the api `SchemaRegistry`.
            delay: Delays the request, on the broker's clock.
            barrier: Holds the request until the fault is released or removed.
            callback: Holds the request while this function runs, in another thread. If it raises, the test fails.
            disconnect: Closes the connection without a response.
            black_hole: Never responds, and keeps the connection open.
            refuse_writes: Fails disk writes with this error. In a cluster, use the faults of one node.
        """
        if barrier and callback is not None:
            raise TypeError("a fault has one effect: pass either barrier or callback")
        response = self._process.call(
            "POST",
            "faults",
            nodeId=self._node_id,
            api=api,
            topic=topic,
            partition=partition,
            clientId=client_id,
            group=group,
            transactionalId=transactional_id,
            nth=nth,
            count=count,
            probability=probability,
            seed=seed,
            hasRecords=has_records or None,
            after=after or None,
            optional=optional or None,
            error=error,
            status=status,
            delayMs=None if delay is None else milliseconds(delay),
            barrier=barrier or callback is not None or None,
            disconnect=disconnect or None,
            blackHole=black_hole or None,
            refuseWrites=refuse_writes,
        )
        fault = Fault(self._process, response["id"])
        if callback is not None:
            threading.Thread(target=fault._serve, args=[callback], name="samsa-callback", daemon=True).start()
        return fault

    def verify(self) -> None:
        """Raises `SamsaAssertionError` if a callback has raised, or a fault that is not optional has never fired.

        Covers all brokers, and reports each problem once. The pytest plugin, `reset` and `close` call it.
        """
        __tracebackhide__ = True
        failures, self._process.callback_failures = self._process.callback_failures, []
        problems = [f"the callback of a fault failed: {failure!r}" for failure in failures[:1]]
        try:
            self._process.call("POST", "faults", "verify")
        except SamsaError as failure:
            # Without a response, the broker is closed or has crashed, which any other call reports.
            if failure.error is not None:
                problems.append(str(failure))
        if problems:
            raise SamsaAssertionError("\n".join(problems)) from next(iter(failures), None)

    def clear(self) -> None:
        """Removes all faults."""
        self._process.call("DELETE", "faults", nodeId=self._node_id)
