package dev.samsa.junit;

import java.time.Duration;
import java.util.Map;

/**
 * How messages are encoded and sent.
 *
 * <pre>{@code
 * var options = new ProduceOptions().valueSchema(Schema.avro(PRICE));
 * samsa.produce(Message.to("prices").value("{\"cents\": 250}"), options);
 * }</pre>
 */
public final class ProduceOptions {
  final Map<String, Object> fields = Json.object();

  /** Starts with the defaults. */
  public ProduceOptions() {}

  /** Encodes each key, which is given as JSON text, with a schema. */
  public ProduceOptions keySchema(Schema schema) {
    return with("keySchema", schema.fields);
  }

  /** Encodes each value, which is given as JSON text, with a schema. */
  public ProduceOptions valueSchema(Schema schema) {
    return with("valueSchema", schema.fields);
  }

  /** Places keys with one of librdkafka's partitioners, such as {@code consistent_random}. The default matches Java. */
  public ProduceOptions partitioner(String name) {
    return with("partitioner", name);
  }

  /** Sets the codec: {@code none} (the default), {@code gzip}, {@code snappy}, {@code lz4} or {@code zstd}. */
  public ProduceOptions compression(String codec) {
    return with("compression", codec);
  }

  /** Sets the acknowledgements: 1, or the default of -1 for all in-sync replicas. */
  public ProduceOptions acks(int acks) {
    return with("acks", acks);
  }

  /** Sets how long the leader waits for its followers. */
  public ProduceOptions timeout(Duration timeout) {
    return with("timeoutMs", timeout.toMillis());
  }

  /** Sets whether a missing topic is created. The default is true. */
  public ProduceOptions allowAutoTopicCreation(boolean isAllowed) {
    return with("allowAutoTopicCreation", isAllowed);
  }

  private ProduceOptions with(String name, Object value) {
    fields.put(name, value);
    return this;
  }
}
