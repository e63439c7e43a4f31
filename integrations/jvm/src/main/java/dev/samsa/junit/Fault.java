package dev.samsa.junit;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/**
 * A failure to inject. A static method chooses what happens, and the other methods select the requests that it happens
 * to; by default, all. A fault that never fires fails the test, unless it is {@link #optional()}. Instances are
 * immutable.
 *
 * <pre>{@code samsa.inject(Fault.error("NOT_LEADER_OR_FOLLOWER").api("Produce").count(1));}</pre>
 */
public final class Fault {
  final Map<String, Object> fields;
  /** Null unless this is a {@link #callback(Runnable)}. */
  final Runnable callback;

  private Fault(Map<String, Object> fields) {
    this(fields, null);
  }

  private Fault(Map<String, Object> fields, Runnable callback) {
    this.fields = fields;
    this.callback = callback;
  }

  /** Responds with a Kafka error, such as {@code NOT_LEADER_OR_FOLLOWER}. */
  public static Fault error(String name) {
    return new Fault(Map.of("error", name));
  }

  /** Makes the schema registry respond with an HTTP status code, such as 503. */
  public static Fault registryStatus(int status) {
    return new Fault(Map.of("status", status)).api("SchemaRegistry");
  }

  /** Delays the request and all later ones on its connection, measured on the broker's clock. */
  public static Fault delay(Duration delay) {
    return new Fault(Map.of("delayMs", delay.toMillis()));
  }

  /** Holds the request and all later ones on its connection until the fault is released or removed. */
  public static Fault barrier() {
    return new Fault(Map.of("barrier", true));
  }

  /** Holds the request while {@code callback} runs in another thread. If it throws, the test fails. */
  public static Fault callback(Runnable callback) {
    return new Fault(Map.of("barrier", true), Objects.requireNonNull(callback));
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

  /** Selects a Kafka API, such as {@code Produce}, {@code Fetch} or {@code JoinGroup}; or {@code SchemaRegistry}. */
  public Fault api(String name) {
    return with("api", name);
  }

  /** Selects requests for this topic. An error spares the other topics in the same request. */
  public Fault topic(String topic) {
    return with("topic", topic);
  }

  /** Selects requests for one partition. An error spares the other partitions in the same request. */
  public Fault partition(String topic, int partition) {
    return topic(topic).with("partition", partition);
  }

  /** Selects requests that name this group. Fetch and Produce name none. */
  public Fault group(String group) {
    return with("group", group);
  }

  /** Selects requests that name this transactional ID. */
  public Fault transactionalId(String transactionalId) {
    return with("transactionalId", transactionalId);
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

  /** Starts at the nth matching request, counting from 1. Only that one is affected, unless {@link #count} is set. */
  public Fault nth(int nth) {
    return with("nth", nth);
  }

  /** Affects a share of the matching requests, above 0 and up to 1. The same seed selects the same ones. */
  public Fault probability(double probability, int seed) {
    return with("probability", probability).with("seed", seed);
  }

  /** Selects the fetch responses that contain records. Implies {@link #afterProcessing()}. */
  public Fault hasRecords() {
    return afterProcessing().with("hasRecords", true);
  }

  /** Lets the test pass even if the fault never fires. */
  public Fault optional() {
    return with("optional", true);
  }

  /** Applies the fault only to the response, so the request takes effect without the client knowing. */
  public Fault afterProcessing() {
    return with("after", true);
  }

  private Fault with(String name, Object value) {
    var copy = new LinkedHashMap<>(fields);
    copy.put(name, value);
    return new Fault(copy, callback);
  }

  @Override
  public String toString() {
    return "Fault" + fields;
  }
}
