package dev.samsa.junit;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A failure to inject. A static method chooses what happens, and the other methods select the requests that it happens
 * to; by default, all. Instances are immutable.
 *
 * <pre>{@code samsa.inject(Fault.error("NOT_LEADER_OR_FOLLOWER").api("Produce").count(1));}</pre>
 */
public final class Fault {
  final Map<String, Object> fields;

  private Fault(Map<String, Object> fields) {
    this.fields = fields;
  }

  /** Responds with a Kafka error, such as {@code NOT_LEADER_OR_FOLLOWER}. */
  public static Fault error(String name) {
    return new Fault(Map.of("error", name));
  }

  /** Delays the request and all later ones on its connection, measured on the broker's clock. */
  public static Fault delay(Duration delay) {
    return new Fault(Map.of("delayMs", delay.toMillis()));
  }

  /** Holds the request and all later ones on its connection until the fault is removed. */
  public static Fault barrier() {
    return new Fault(Map.of("barrier", true));
  }

  /** Closes the connection without a response. */
  public static Fault disconnect() {
    return new Fault(Map.of("disconnect", true));
  }

  /** Keeps the connection open, but never responds on it. */
  public static Fault blackHole() {
    return new Fault(Map.of("blackHole", true));
  }

  /** Fails disk writes with {@code ENOSPC} or {@code EIO}. In a cluster, this needs {@link #nodeId(int)}. */
  public static Fault refuseWrites(String errorCode) {
    return new Fault(Map.of("refuseWrites", errorCode));
  }

  /** Selects a Kafka API, such as {@code Produce}, {@code Fetch} or {@code JoinGroup}. */
  public Fault api(String name) {
    return with("api", name);
  }

  /** Selects requests that name this topic. Incremental fetches name only topics that have changed. */
  public Fault topic(String topic) {
    return with("topic", topic);
  }

  /** Selects one client. Faults affect the methods of {@link SamsaBroker} only with {@code samsa-embedded}. */
  public Fault clientId(String clientId) {
    return with("clientId", clientId);
  }

  /** Selects the requests to one broker. */
  public Fault nodeId(int nodeId) {
    return with("nodeId", nodeId);
  }

  /** Limits the number of affected requests. */
  public Fault count(int count) {
    return with("count", count);
  }

  /** Applies the fault only to the response, so the request takes effect without the client knowing. */
  public Fault afterProcessing() {
    return with("after", true);
  }

  private Fault with(String name, Object value) {
    var copy = new LinkedHashMap<>(fields);
    copy.put(name, value);
    return new Fault(copy);
  }

  @Override
  public String toString() {
    return "Fault" + fields;
  }
}
