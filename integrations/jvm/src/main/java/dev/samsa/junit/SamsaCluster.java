package dev.samsa.junit;

import java.util.concurrent.CompletableFuture;

/**
 * Several brokers that can be killed and isolated. They run in one process, in memory. Topics have up to three
 * replicas, and the first three brokers are also controllers.
 */
public final class SamsaCluster extends SamsaBroker {
  SamsaCluster(SamsaProcess process, Builder options) {
    super(process, options);
  }

  /** Kills a broker like {@code kill -9}. Its disk is kept. Waits until the others have taken over, if they can. */
  public Node kill(int nodeId) {
    return kill(nodeId, true);
  }

  /** Like {@link #kill(int)}. Pass false to continue before the other brokers have noticed. */
  public Node kill(int nodeId, boolean wait) {
    return on(nodeId, "kill", "wait", wait);
  }

  /** Shuts a broker down gracefully, so that others take over first. */
  public Node stop(int nodeId) {
    return on(nodeId, "stop");
  }

  /** Starts a killed or stopped broker on the same ports, and waits until it is ready. */
  public Node start(int nodeId) {
    return on(nodeId, "start");
  }

  /** Stops a broker, then starts it. */
  public Node restart(int nodeId) {
    return on(nodeId, "restart");
  }

  /** Cuts a broker off from the other brokers. Clients can still reach it. Waits like {@link #kill(int)}. */
  public Node isolate(int nodeId) {
    return isolate(nodeId, true);
  }

  /** Like {@link #isolate(int)}. Pass false to continue before the other brokers have noticed. */
  public Node isolate(int nodeId, boolean wait) {
    return on(nodeId, "isolate", "wait", wait);
  }

  /** Cuts a broker off from the other brokers and from clients. */
  public Node isolateFromAll(int nodeId) {
    return on(nodeId, "isolate", "fromClients", true);
  }

  /** Reconnects an isolated broker, and waits until its replicas are in sync. */
  public Node heal(int nodeId) {
    return on(nodeId, "heal");
  }

  /** Reconnects all isolated brokers. */
  public void heal() {
    process.post("/heal");
  }

  private Node on(int nodeId, String action, Object... fields) {
    return Node.of(process.post("/brokers/" + nodeId + "/" + action, fields));
  }

  @Override
  void recover() {
    super.recover();
    heal();
    // A broker is ready only once there is a quorum, so all must be started at the same time.
    var starts = brokers().stream()
        .filter(node -> !node.isRunning())
        .map(node -> CompletableFuture.runAsync(() -> start(node.nodeId()), task -> new Thread(task).start()));
    CompletableFuture.allOf(starts.toArray(CompletableFuture[]::new)).join();
  }
}
