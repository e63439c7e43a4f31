class SamsaError(Exception):
    """Samsa failed to start, is not running, or rejected a request."""

    error: str | None
    """Kafka's name for the error, such as `TOPIC_ALREADY_EXISTS`. None if there was no response."""

    def __init__(self, message: str, error: str | None = None) -> None:
        super().__init__(message)
        self.error = error


class SamsaAssertionError(SamsaError, AssertionError):
    """An injected fault never fired, its callback raised an exception, or there are unexpected findings."""


class SamsaTimeoutError(SamsaError, TimeoutError):
    """A wait timed out. The message says what was missing."""
