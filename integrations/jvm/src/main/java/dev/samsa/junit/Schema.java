package dev.samsa.junit;

import java.util.Map;

/**
 * Selects the schema that encodes keys or values in Confluent's wire format. They are then given as JSON text. The
 * subject defaults to {@code TOPIC-key} or {@code TOPIC-value}, and the version to the latest.
 */
public final class Schema {
  final Map<String, Object> fields;

  private Schema(Object... namesAndValues) {
    fields = Json.object(namesAndValues);
  }

  /** Registers an Avro schema. */
  public static Schema avro(String schema) {
    return new Schema("schemaType", "AVRO", "schema", schema);
  }

  /** Registers a JSON Schema. */
  public static Schema json(String schema) {
    return new Schema("schemaType", "JSON", "schema", schema);
  }

  /** Registers a Protobuf schema. */
  public static Schema protobuf(String schema) {
    return new Schema("schemaType", "PROTOBUF", "schema", schema);
  }

  /** Selects a schema by its subject. */
  public static Schema registered() {
    return new Schema();
  }

  /** Selects a schema by its ID. */
  public static Schema id(int id) {
    return new Schema("id", id);
  }

  /** Sets the subject. */
  public Schema subject(String subject) {
    return with("subject", subject);
  }

  /** Sets the version of a registered schema. */
  public Schema version(int version) {
    return with("version", version);
  }

  /** Selects a Protobuf message. The default is the first. */
  public Schema message(String name) {
    return with("message", name);
  }

  private Schema with(String name, Object value) {
    fields.put(name, value);
    return this;
  }
}
