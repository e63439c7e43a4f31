package dev.samsa.junit;

import java.time.Duration;

/** A fault that was injected. It can be queried until the next reset. */
public final class InjectedFault implements AutoCloseable {
  private final SamsaBroker broker;
  private final String path;
  private volatile boolean isRemoved;

  InjectedFault(SamsaBroker broker, long id) {
    this.broker = broker;
    this.path = "/faults/" + id;
  }

  /** Returns the number of requests that the fault has affected. */
  public int fired() {
    return broker.process.get(path).integer("fired");
  }

  /** Waits until the fault has affected this many requests. */
  public void waitUntilFired(int times) {
    broker.process.await(path + "/wait", broker.waitTimeout(), "times", times);
  }

  /** Resumes the requests that the fault holds now. The fault stays active. */
  public void release() {
    broker.process.post(path + "/release");
  }

  /** Closes the connections of the requests that the fault holds now. The fault stays active. */
  public void disconnect() {
    broker.process.post(path + "/release", "disconnect", true);
  }

  /** Removes the fault, and releases the requests that it holds. */
  @Override
  public void close() {
    isRemoved = true;
    broker.process.delete(path);
  }

  /** Runs the callback for each held request, until the fault is removed or the broker no longer knows it. */
  void serve(Runnable callback) {
    long clearings = broker.faultClearings.get();
    SamsaProcess.inBackground("samsa-callback", () -> {
      for (int calls = 0; !isRemoved && broker.faultClearings.get() == clearings; ) {
        try {
          broker.process.await(path + "/wait", Duration.ofSeconds(1), "times", calls + 1);
        } catch (SamsaException e) {
          if ("REQUEST_TIMED_OUT".equals(e.error())) continue;
          break;
        }
        // A release resumes all held requests, so first run the callback for any that arrive meanwhile.
        for (; calls < fired(); calls++) {
          try {
            callback.run();
          } catch (RuntimeException | Error e) {
            broker.callbackFailure.compareAndSet(null, e);
          }
        }
        release();
      }
      return null;
    });
  }
}
