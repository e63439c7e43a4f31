package dev.samsa.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.Base64;
import java.util.List;

/** A record that was read from a topic. Keys, values and header values can be null. */
public final class KafkaRecord {
  private final Json json;

  KafkaRecord(Json json) {
    this.json = json;
  }

  /** Returns the topic. */
  public String topic() {
    return json.string("topic");
  }

  /** Returns the partition. */
  public int partition() {
    return json.integer("partition");
  }

  /** Returns the offset. */
  public long offset() {
    return json.number("offset");
  }

  /** Returns the timestamp. */
  public Instant timestamp() {
    return Instant.ofEpochMilli(json.number("timestamp"));
  }

  /** Returns the key, decoded as UTF-8. */
  public String key() {
    return text(keyBytes());
  }

  /** Returns the key. */
  public byte[] keyBytes() {
    return bytes(json.get("key"));
  }

  /** Returns the value, decoded as UTF-8. */
  public String value() {
    return text(valueBytes());
  }

  /** Returns the value. */
  public byte[] valueBytes() {
    return bytes(json.get("value"));
  }

  /** Returns the distinct header keys. */
  public List<String> headerKeys() {
    return List.copyOf(json.get("headers").fields().keySet());
  }

  /** Returns the last header with this key, decoded as UTF-8, or null if there is none. */
  public String header(String key) {
    var values = headers(key);
    return values.isEmpty() ? null : text(values.get(values.size() - 1));
  }

  /** Returns the values of all headers with this key. */
  public List<byte[]> headers(String key) {
    var headers = json.get("headers");
    if (headers.get(key).value() instanceof List) return headers.list(key, KafkaRecord::bytes);
    return headerKeys().stream().filter(key::equals).map(headers::get).map(KafkaRecord::bytes).toList();
  }

  @Override
  public String toString() {
    return topic() + "-" + partition() + "@" + offset() + " key=" + key() + " value=" + value();
  }

  private static byte[] bytes(Json json) {
    return json.value() == null ? null : Base64.getDecoder().decode(json.string("base64"));
  }

  private static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, UTF_8);
  }
}
