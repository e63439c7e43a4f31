package dev.samsa.junit;

/** Samsa could not be started or reached, it rejected an operation, or a wait timed out. */
public final class SamsaException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Kafka's error name, or null. */
  private final String error;

  SamsaException(String message) {
    this(message, null, null);
  }

  SamsaException(String message, Throwable cause) {
    this(message, null, cause);
  }

  SamsaException(String message, String error, Throwable cause) {
    super(message, cause);
    this.error = error;
  }

  /**
   * Returns Kafka's error name, such as {@code TOPIC_ALREADY_EXISTS}, or {@code REQUEST_TIMED_OUT} for a wait. It is
   * null if the error did not come from the broker.
   */
  public String error() {
    return error;
  }
}
