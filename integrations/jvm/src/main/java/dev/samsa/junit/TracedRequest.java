package dev.samsa.junit;

import static dev.samsa.junit.SamsaProcess.encode;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A completed request, without record contents or credentials. Fields that do not apply are null.
 *
 * @param sequence increases with each request
 * @param error the first error in the response
 * @param request the decoded body, with names in camel case; null if it is large, or if the API can carry secrets
 * @param response like {@code request}
 */
public record TracedRequest(long sequence, int nodeId, Instant timestamp, String api, int apiVersion, String clientId,
    List<String> topics, List<Partition> partitions, String groupId, String transactionalId, String error,
    Map<String, Object> request, Map<String, Object> response) {
  static TracedRequest of(Json json) {
    return new TracedRequest(json.number("sequence"), json.integer("nodeId"),
        Instant.ofEpochMilli(json.number("timestampMs")), json.string("api"), json.integer("apiVersion"),
        json.get("client").string("clientId"), json.strings("topics"), json.list("partitions", Partition::of),
        json.string("groupId"), json.string("transactionalId"), json.string("error"), json.get("request").fields(),
        json.get("response").fields());
  }

  /** Returns the filter that selects all requests. Its methods narrow it. */
  public static Filter all() {
    return new Filter(Map.of());
  }

  /**
   * What a request did with one partition.
   *
   * @param offset the offset that was fetched, committed or written to, or -1
   * @param records the number of records that were produced or returned
   */
  public record Partition(String topic, int partition, long offset, int records, String error) {
    static Partition of(Json json) {
      return new Partition(json.string("topic"), json.integer("partition"), json.number("offset"),
          json.integer("records"), json.string("error"));
    }
  }

  /** Selects requests for {@link SamsaBroker#trace(Filter)}. Instances are immutable. */
  public static final class Filter {
    private final Map<String, String> fields;

    private Filter(Map<String, String> fields) {
      this.fields = fields;
    }

    /** Selects a Kafka API, such as {@code Produce}. */
    public Filter api(String name) {
      return with("api", name);
    }

    /** Selects one client. */
    public Filter clientId(String clientId) {
      return with("clientId", clientId);
    }

    /** Selects requests that name this topic. */
    public Filter topic(String topic) {
      return with("topic", topic);
    }

    /** Selects requests that name this group. Fetch and Produce name none. */
    public Filter group(String group) {
      return with("groupId", group);
    }

    /** Selects requests with a higher {@link TracedRequest#sequence()}. */
    public Filter after(long sequence) {
      return with("after", Long.toString(sequence));
    }

    /** Omits successful heartbeats, and fetches that return nothing. */
    public Filter skipIdle() {
      return with("skipsIdle", "true");
    }

    private Filter with(String name, String value) {
      var copy = new TreeMap<>(fields);
      copy.put(name, value);
      return new Filter(copy);
    }

    String query() {
      return fields.entrySet().stream()
          .map(field -> field.getKey() + "=" + encode(field.getValue()))
          .collect(Collectors.joining("&", "?", ""));
    }
  }
}
