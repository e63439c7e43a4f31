package dev.samsa.junit;

/** A fault that was injected. It can be queried until the next reset. */
public final class InjectedFault implements AutoCloseable {
  private final SamsaBroker broker;
  private final String path;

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

  /** Removes the fault, and releases the requests that it holds. */
  @Override
  public void close() {
    broker.process.delete(path);
  }
}
