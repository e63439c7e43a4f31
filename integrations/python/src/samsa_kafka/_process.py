"""The `samsa start --test` process and its control interface (docs/guides/testing/test-mode.md)."""

import json
import os
import shutil
import subprocess
import threading
from collections import deque
from collections.abc import Sequence
from contextlib import closing, suppress
from datetime import timedelta
from http.client import HTTPConnection, HTTPException
from importlib import metadata
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from ._errors import SamsaError, SamsaTimeoutError

Duration = float | timedelta
"""A number of seconds, or a `timedelta`."""

CONTROL_VERSION = 1
HANG_TIMEOUT_S = 120
"""The timeout for startup, shutdown and requests. It only guards against hangs, so it is generous."""
MAX_LOG_LINES = 1000


def find_executable() -> str:
    """Returns the path of `samsa`: `SAMSA_EXECUTABLE`, the one installed with this package, or the one on the PATH."""
    if chosen := os.environ.get("SAMSA_EXECUTABLE"):
        return chosen
    name = "samsa.exe" if os.name == "nt" else "samsa"
    # `pip install --target` puts scripts here, and records a wrong path for them.
    candidates = [Path(__file__).parent.parent / "bin" / name]
    with suppress(metadata.PackageNotFoundError):
        candidates += [Path(file.locate()) for file in metadata.files("samsa-kafka") or [] if file.name == name]
    found = next((str(path.resolve()) for path in candidates if path.is_file()), None) or shutil.which("samsa")
    if found is None:
        raise SamsaError(
            "cannot find the samsa executable. samsa-kafka has none for Intel Macs, Windows on ARM or Alpine: "
            "install Node.js and run `npm install --global samsa-kafka`, or set SAMSA_EXECUTABLE to its path"
        )
    return found


def milliseconds(duration: Duration) -> int:
    return round(1000 * (duration.total_seconds() if isinstance(duration, timedelta) else duration))


class Process:
    """Starts Samsa and waits until clients can connect. Safe to use from several threads."""

    def __init__(self, arguments: Sequence[str], timeout: Duration) -> None:
        self.timeout = timeout
        self.log: deque[str] = deque(maxlen=MAX_LOG_LINES)
        self.callback_failures: list[BaseException] = []
        """What the callbacks of faults have raised since the faults were last verified."""
        self._parent_pid = os.getpid()
        executable = find_executable()
        try:
            self._child = subprocess.Popen(
                [executable, "start", "--test", "--parent-pid", str(self._parent_pid), *arguments],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                encoding="utf-8",
                errors="replace",
                # These options are meant for the user's own Node programs, and could load code into the broker.
                env={name: value for name, value in os.environ.items() if name != "NODE_OPTIONS"},
                # Ctrl-C in a debugger must not stop the broker. It exits with this process anyway.
                start_new_session=True,
            )
        except OSError as cause:
            raise SamsaError(f"cannot run {executable}: {cause}") from cause
        self._log_reader = threading.Thread(target=self._read_log, name="samsa-log", daemon=True)
        self._log_reader.start()
        try:
            self.ready = self._read_ready_line()
        except BaseException:
            self._wait_for_exit(0)
            raise
        self._address: str = urlsplit(self.ready["controlUrl"]).netloc

    def call(self, method: str, *path: str | int, **fields: Any) -> Any:
        """Sends a control request without the fields that are None. Returns the JSON response, if there is one."""
        __tracebackhide__ = True
        if self._has_exited():
            raise self._failure("is not running")
        fields = {name: value for name, value in fields.items() if value is not None}
        url = "/" + "/".join(quote(str(segment), safe="") for segment in path)
        url, body = (url, json.dumps(fields).encode()) if method == "POST" else (f"{url}?{urlencode(fields)}", None)
        timeout = HANG_TIMEOUT_S + fields.get("timeoutMs", fields.get("maxWaitMs", 0)) / 1000
        try:
            # Unlike urllib, http.client ignores HTTP_PROXY.
            with closing(HTTPConnection(self._address, timeout=timeout)) as connection:
                connection.request(method, url, body)
                with connection.getresponse() as response:
                    content = json.loads(response.read() or "null")
        except (OSError, HTTPException) as cause:
            raise self._failure(f"did not respond to {method} {url}: {cause}") from cause
        if response.status >= 400:
            kind = SamsaTimeoutError if content["error"] == "REQUEST_TIMED_OUT" else SamsaError
            raise kind(content["detail"], content["error"])
        return content

    def timeout_ms(self, timeout: Duration | None) -> int:
        return milliseconds(self.timeout if timeout is None else timeout)

    def close(self) -> None:
        # Windows has no SIGTERM. The request fails if the process exits before it responds, or has already exited.
        with suppress(SamsaError):
            self.call("POST", "shutdown")
        self._wait_for_exit(HANG_TIMEOUT_S)

    def _read_log(self) -> None:
        assert self._child.stderr is not None
        with self._child.stderr as lines:
            for line in lines:
                self.log.append(line)

    def _read_ready_line(self) -> Any:
        assert self._child.stdout is not None
        watchdog = threading.Timer(HANG_TIMEOUT_S, self._child.kill)
        watchdog.start()
        try:
            line = self._child.stdout.readline()
        finally:
            watchdog.cancel()
        if line == "":
            self._wait_for_exit(HANG_TIMEOUT_S)
            raise self._failure("failed to start")
        with suppress(ValueError, LookupError, TypeError):
            ready = json.loads(line)
            if ready["controlVersion"] == CONTROL_VERSION:
                return ready
        raise SamsaError(f"{find_executable()} is not compatible with this version of samsa-kafka; it printed {line!r}")

    def _wait_for_exit(self, timeout: float) -> None:
        try:
            self._child.wait(timeout)
        except subprocess.TimeoutExpired:
            self._child.kill()
            self._child.wait()
        self._log_reader.join(HANG_TIMEOUT_S)
        assert self._child.stdout is not None
        self._child.stdout.close()

    def _has_exited(self) -> bool:
        # In a forked process, `poll` reports an exit because Samsa is not its child.
        return os.getpid() == self._parent_pid and self._child.poll() is not None

    def _failure(self, problem: str) -> SamsaError:
        code = f" (exit code {self._child.returncode})" if self._has_exited() else ""
        return SamsaError(f"Samsa {problem}{code}\n{''.join(self.log)}".strip())
