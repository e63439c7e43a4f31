package dev.samsa.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A record to produce. Strings are encoded as UTF-8, and a message without a value is a tombstone.
 *
 * <pre>{@code samsa.produce(Message.to("orders").key("ada").value("tea").header("source", "shop"));}</pre>
 */
public final class Message {
  final String topic;
  private final List<Object> headers = new ArrayList<>();
  final Map<String, Object> fields = Json.object("headers", headers);

  private Message(String topic) {
    this.topic = topic;
  }

  /** Starts a message for a topic. */
  public static Message to(String topic) {
    return new Message(topic);
  }

  /** Sets the key. */
  public Message key(String key) {
    return with("key", key);
  }

  /** Sets the key. */
  public Message key(byte[] key) {
    return with("key", binary(key));
  }

  /** Sets the value. */
  public Message value(String value) {
    return with("value", value);
  }

  /** Sets the value. */
  public Message value(byte[] value) {
    return with("value", binary(value));
  }

  /** Adds a header. Keys can repeat. */
  public Message header(String key, String value) {
    return header(key, value == null ? null : value.getBytes(UTF_8));
  }

  /** Adds a header. Keys can repeat. */
  public Message header(String key, byte[] value) {
    headers.add(Json.object("key", key, "value", binary(value)));
    return this;
  }

  /** Sets the partition. The default is the one that Kafka's Java client would choose. */
  public Message partition(int partition) {
    return with("partition", partition);
  }

  /** Sets the timestamp. The default is the broker's time. */
  public Message timestamp(Instant timestamp) {
    return with("timestamp", timestamp.toEpochMilli());
  }

  /** Delivers the message after this time on the broker's clock. Its offset is reported as -1. */
  public Message delay(Duration delay) {
    return with("delayMs", delay.toMillis());
  }

  /** Delivers the message at this time. Its offset is reported as -1. */
  public Message deliverAt(Instant time) {
    return with("at", time.toEpochMilli());
  }

  private Message with(String name, Object value) {
    fields.put(name, value);
    return this;
  }

  private static Object binary(byte[] bytes) {
    return bytes == null ? null : Map.of("base64", bytes);
  }
}
