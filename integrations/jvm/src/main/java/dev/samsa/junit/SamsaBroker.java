package dev.samsa.junit;

import static dev.samsa.junit.SamsaProcess.encode;

import java.io.IOException;
import java.io.StringReader;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * A Kafka broker in a child process, on free ports of 127.0.0.1. It never outlives the JVM. Get one from
 * {@link SamsaTest} or {@link #builder()}.
 *
 * <p>All methods are thread-safe, and throw {@link SamsaException} if the broker rejects them or a wait times out.
 * The message of a timeout ends with the {@link #findings()} that may explain it.
 */
public sealed class SamsaBroker implements AutoCloseable permits SamsaCluster {
  final SamsaProcess process;
  final Set<String> declaredTopics;
  /** The partition count of the declared topics, or -1 for the broker's default. */
  final int partitions;
  /** The first exception from a fault's callback since the faults were last verified. */
  final AtomicReference<Throwable> callbackFailure = new AtomicReference<>();
  /** How often all faults were removed. Each time ends the threads of their callbacks. */
  final AtomicLong faultClearings = new AtomicLong();
  private final ReentrantLock runningTest = new ReentrantLock();
  private volatile Duration waitTimeout =
      Duration.ofMillis(Executable.setting("samsa.wait.timeout.ms").map(Long::parseLong).orElse(10_000L));
  /** Runs a reset. Spring tests replace it to stop the application's clients meanwhile. */
  volatile Consumer<Runnable> aroundReset = Runnable::run;

  SamsaBroker(SamsaProcess process, Builder options) {
    this.process = process;
    declaredTopics = new LinkedHashSet<>(options.topics);
    partitions = options.partitions;
  }

  /** Configures a broker or cluster that the caller starts and closes, for use without {@link SamsaTest}. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the value for {@code bootstrap.servers}. It stays the same across resets and restarts. */
  public String bootstrapServers() {
    return process.ready.string("bootstrapServers");
  }

  /**
   * Returns your consumer properties, with the address and with short timers, so that a test waits for no heartbeat or
   * commit. Your own properties win. Include {@code group.protocol} in them, because it decides which timers exist.
   */
  public Properties consumerProperties(Map<String, ?> own) {
    return clientProperties("consumer", own);
  }

  /** Returns the address and short timers for a producer. */
  public Properties producerProperties() {
    return producerProperties(Map.of());
  }

  /** Like {@link #consumerProperties}, for a producer. */
  public Properties producerProperties(Map<String, ?> own) {
    return clientProperties("producer", own);
  }

  /** Like {@link #consumerProperties}, for Kafka Streams. */
  public Properties streamsProperties(Map<String, ?> own) {
    return clientProperties("streams", own);
  }

  private Properties clientProperties(String role, Map<String, ?> own) {
    var properties = new Properties();
    properties.putAll(clientConfig(role, own.get("group.protocol")));
    properties.putAll(own);
    return properties;
  }

  /** The values are strings, because Kafka's clients refuse a long for a config that is an int. */
  Map<String, Object> clientConfig(String role, Object groupProtocol) {
    var query = groupProtocol == null ? "" : "?groupProtocol=" + encode(groupProtocol.toString());
    var config = process.get("/client-configs/java/" + role + query).fields();
    config.replaceAll((name, value) -> value.toString());
    return config;
  }

  /** Returns the URL of the HTTP API and the console of the first running broker. */
  public String httpUrl() {
    return process.get("/").string("httpUrl");
  }

  /** Returns the value for {@code schema.registry.url}. */
  public String schemaRegistryUrl() {
    return process.get("/").string("schemaRegistryUrl");
  }

  /** Returns all brokers in their current state. */
  public List<Node> brokers() {
    return process.get("/").list("brokers", Node::of);
  }

  /** Returns how long the {@code waitFor} methods and {@link #leaderOf} wait. */
  public Duration waitTimeout() {
    return waitTimeout;
  }

  /** Sets the timeout of all waits. The default is the system property {@code samsa.wait.timeout.ms}, or 10 s. */
  public void setWaitTimeout(Duration timeout) {
    waitTimeout = timeout;
  }

  /**
   * Removes all topics, groups and faults, restarts killed brokers, and restores the declared topics and initial state.
   * Connected consumers first give up their partitions, at their next heartbeat, and then start from offset 0.
   * In a Spring test, listener containers are stopped meanwhile, and {@code NewTopic} beans are created again.
   * Afterwards, this throws what {@link #verifyFaults()} would have thrown.
   */
  public void reset() {
    try {
      verifyFaults();
    } finally {
      aroundReset.accept(() -> {
        process.post("/reset");
        createDeclaredTopics();
      });
    }
  }

  /** Returns the broker's time. */
  public Instant now() {
    return Instant.ofEpochMilli(process.get("/clock").number("now"));
  }

  /**
   * Advances the broker's clock, and fires the timers that become due: retention, delays, and the session timeouts of
   * consumers that have stopped. A reset returns the clock to real time.
   */
  public Instant advanceClock(Duration duration) {
    return Instant.ofEpochMilli(process.post("/clock/advance", "ms", duration.toMillis()).number("now"));
  }

  /** Returns the names of all topics except system topics. */
  public List<String> topics() {
    return process.get("/topics").strings("topics");
  }

  /** Creates a topic. */
  public void createTopic(String name, int partitions) {
    createTopic(name, partitions, Map.of());
  }

  /** Creates a topic with configs such as {@code cleanup.policy}. */
  public void createTopic(String name, int partitions, Map<String, ?> configs) {
    createTopic(name, partitions, -1, configs);
  }

  /** Creates a topic. As in Kafka, a count of -1 selects the broker's default. */
  public void createTopic(String name, int partitions, int replicationFactor, Map<String, ?> configs) {
    // As a JSON number, a long could be rounded.
    var texts = new LinkedHashMap<String, String>();
    configs.forEach((key, value) -> texts.put(key, value == null ? null : value.toString()));
    process.post("/topics", "name", name, "configs", texts, "numPartitions", partitions == -1 ? null : partitions,
        "replicationFactor", replicationFactor == -1 ? null : replicationFactor);
  }

  /** Returns a topic's ID and partitions. */
  public Topic describeTopic(String topic) {
    var json = process.get(pathOf(topic));
    return new Topic(json.string("name"), json.string("topicId"), json.list("partitions", Partition::of));
  }

  /** Deletes a topic. */
  public void deleteTopic(String topic) {
    process.delete(pathOf(topic));
  }

  /** Compacts a topic on all replicas, so that it keeps only the last record of each key, including tombstones. */
  public void compact(String topic) {
    compact(topic, false);
  }

  /** Like {@link #compact(String)}. With {@code dropTombstones}, deleted keys disappear too. */
  public void compact(String topic, boolean dropTombstones) {
    process.await(pathOf(topic) + "/compact", waitTimeout, "dropTombstones", dropTombstones);
  }

  /** Produces a record without a key, and creates the topic if needed. */
  public Produced produce(String topic, String value) {
    return produce(Message.to(topic).value(value));
  }

  /** Produces a record, and creates the topic if needed. */
  public Produced produce(String topic, String key, String value) {
    return produce(Message.to(topic).key(key).value(value));
  }

  /** Produces a record, and creates the topic if needed. */
  public Produced produce(Message message) {
    return produce(message, new ProduceOptions());
  }

  /** Produces a record with a schema or other options. */
  public Produced produce(Message message, ProduceOptions options) {
    return produce(List.of(message), options).getFirst();
  }

  /**
   * Produces records to one topic in a single request.
   *
   * @param compression {@code none}, {@code gzip}, {@code snappy}, {@code lz4} or {@code zstd}
   */
  public List<Produced> produce(List<Message> messages, String compression) {
    return produce(messages, new ProduceOptions().compression(compression));
  }

  /** Produces records to one topic in a single request. */
  public List<Produced> produce(List<Message> messages, ProduceOptions options) {
    var topics = messages.stream().map(message -> message.topic).distinct().toList();
    if (topics.size() != 1) throw new IllegalArgumentException("expected messages for one topic, found " + topics);
    var records = messages.stream().map(message -> message.fields).toList();
    var body = new ArrayList<Object>(List.of("records", records));
    options.fields.forEach((name, value) -> body.addAll(Arrays.asList(name, value)));
    return process.post(pathOf(topics.getFirst()) + "/records", body.toArray()).list("records", Produced::of);
  }

  /** Begins a transaction, which writes records and offsets atomically. */
  public Transaction transaction() {
    return new Transaction(process);
  }

  /** Returns all committed records, partition by partition; none if the topic does not exist. */
  public List<KafkaRecord> records(String topic) {
    return process.get(pathOf(topic) + "/records?format=base64").list("records", KafkaRecord::new);
  }

  /** Waits until a topic has a committed record, and returns the first of {@link #records}. */
  public KafkaRecord waitForRecord(String topic) {
    return waitForRecords(topic, 1).get(0);
  }

  /** Waits until a topic has at least {@code count} committed records, and returns all of them. */
  public List<KafkaRecord> waitForRecords(String topic, int count) {
    return process.await(pathOf(topic) + "/wait", waitTimeout, "count", count, "format", "base64")
        .list("records", KafkaRecord::new);
  }

  /** Like {@link #records}, but each Avro, Protobuf or JSON Schema key and value is replaced with its JSON. */
  public List<KafkaRecord> decodedRecords(String topic) {
    return process.get(pathOf(topic) + "/records?format=base64&decode=true").list("records", KafkaRecord::new);
  }

  /** Like {@link #waitForRecords}, but returns {@link #decodedRecords}. */
  public List<KafkaRecord> waitForDecodedRecords(String topic, int count) {
    return process.await(pathOf(topic) + "/wait", waitTimeout, "count", count, "format", "base64", "decode", true)
        .list("records", KafkaRecord::new);
  }

  /** Fetches committed records from one partition, without waiting. */
  public List<KafkaRecord> consume(String topic, int partition, long offset, int maxRecords) {
    return consume(topic, partition, offset, maxRecords, Duration.ZERO, Isolation.READ_COMMITTED);
  }

  /** Fetches records from one partition. Returns none if there are none within {@code maxWait}. */
  public List<KafkaRecord> consume(
      String topic, int partition, long offset, int maxRecords, Duration maxWait, Isolation isolation) {
    var body = Json.object("partition", partition, "offset", offset, "maxMessages", maxRecords, "format", "base64",
        "maxWaitMs", maxWait.toMillis(),
        "isolation", isolation == Isolation.READ_COMMITTED ? "read_committed" : "read_uncommitted");
    return process.send("POST", pathOf(topic) + "/consume", body, maxWait).list("records", KafkaRecord::new);
  }

  /** Returns a group's committed offsets; none if the group does not exist. */
  public List<Offset> committedOffsets(String group) {
    return process.get("/groups/" + encode(group) + "/offsets").list("offsets", Offset::of);
  }

  /**
   * Waits until a group has committed everything, and returns its offsets. An application that hands records to other
   * threads, or uses librdkafka, may commit them before they are processed. To check that a record had no effect, send
   * a second record to the same partition, and wait for its effect instead.
   */
  public List<Offset> waitForConsumerGroup(String group) {
    return process.await("/groups/" + encode(group) + "/wait", waitTimeout).list("offsets", Offset::of);
  }

  /** Waits until a queue has had a worker, and has no waiting, active or delayed messages. */
  public QueueCounts waitForQueue(String queue) {
    var json = process.await("/queues/" + encode(queue) + "/wait", waitTimeout);
    return new QueueCounts(json.number("waiting"), json.number("active"), json.number("delayed"), json.number("dead"));
  }

  /** Returns the application's likely mistakes at this moment. */
  public List<Finding> findings() {
    return process.get("/findings").list("findings", Finding::of);
  }

  /**
   * Checks that there has been no warning since the last reset, and that no consumer is left without its records by
   * a misspelled topic, a start at the latest offset, a poison pill or an abandoned transaction.
   *
   * @param ignoredCodes the codes of expected warnings, such as {@code producer-fenced}
   * @throws AssertionError with the warnings, or if a code is unknown
   */
  public void assertNoFindings(String... ignoredCodes) {
    verifyFindings(false, ignoredCodes);
  }

  /** Like {@link #assertNoFindings}, but notes count too. */
  public void assertNoFindingsStrict(String... ignoredCodes) {
    verifyFindings(true, ignoredCodes);
  }

  private void verifyFindings(boolean strict, String... ignoredCodes) {
    try {
      process.post("/findings/verify", "ignore", List.of(ignoredCodes), "strict", strict);
    } catch (SamsaException e) {
      if (e.error() == null) throw e;
      throw new AssertionError(e.getMessage());
    }
  }

  /** Returns the clients that are connected, or were within the last minute. */
  public List<ConnectedClient> clients() {
    return process.get("/clients").list("clients", ConnectedClient::of);
  }

  /**
   * Returns the requests of clients since the last reset, oldest first. The broker keeps the latest 10,000.
   *
   * <pre>{@code samsa.trace(TracedRequest.all().api("OffsetCommit").group("billing"));}</pre>
   */
  public List<TracedRequest> trace(TracedRequest.Filter filter) {
    return process.get("/trace" + filter.query()).list("requests", TracedRequest::of);
  }

  /** Returns the leader of a partition. Waits for an election if there is no reachable leader. */
  public Node leaderOf(String topic, int partition) {
    return awaitNode(pathOf(topic) + "/partitions/" + partition + "/leader");
  }

  /** Returns the active controller. Waits for an election if there is none. */
  public Node activeController() {
    return awaitNode("/controller");
  }

  /** Injects a fault, which lasts until it is closed or the test ends. */
  public InjectedFault inject(Fault fault) {
    var injected = new InjectedFault(this, process.send("POST", "/faults", fault.fields, Duration.ZERO).number("id"));
    if (fault.callback != null) injected.serve(fault.callback);
    return injected;
  }

  /**
   * Checks that each fault has fired unless it is optional, and that no callback has thrown. Each problem is reported
   * once. {@link SamsaTest} calls this after each test.
   *
   * @throws AssertionError with the faults, and why they did not fire
   */
  public void verifyFaults() {
    var cause = callbackFailure.getAndSet(null);
    var problems = new ArrayList<String>();
    if (cause != null) problems.add("the callback of a fault failed: " + cause);
    try {
      process.post("/faults/verify");
    } catch (SamsaException e) {
      // Without a response, the broker is closed or has crashed, which any other call reports.
      if (e.error() != null) problems.add(e.getMessage());
    }
    if (!problems.isEmpty()) throw new AssertionError(String.join("\n", problems), cause);
  }

  /**
   * Rewinds a group to the beginning of all its topics, and waits until its members have noticed. They then receive the
   * records again. Throws if there is no record to deliver.
   */
  public void redeliver(String group) {
    control(group, "redeliver");
  }

  /** Like {@link #redeliver(String)}, but from an offset of one partition. */
  public void redeliver(String group, String topic, int partition, long offset) {
    control(group, "redeliver", "topic", topic, "partition", partition, "offset", offset);
  }

  /**
   * Has another member join and leave a group, and waits until the members have revoked partitions and rejoined. It does
   * not wait while a barrier or a callback is holding a request. Throws if the group's assignor moves no partition.
   */
  public void rebalance(String group) {
    control(group, "rebalance");
  }

  /** Like {@link #rebalance(String)}. Pass false if this thread polls the consumer. */
  public void rebalance(String group, boolean wait) {
    control(group, "rebalance", "wait", wait);
  }

  /**
   * Ends the sessions of a group's members, and waits until they have noticed that they lost their partitions. It does
   * not wait while a barrier or a callback is holding a request. Throws if the group has no members.
   */
  public void expireMembers(String group) {
    control(group, "expire");
  }

  /** Like {@link #expireMembers(String)}. Pass false to continue before the members have noticed. */
  public void expireMembers(String group, boolean wait) {
    control(group, "expire", "wait", wait);
  }

  private void control(String group, String action, Object... fields) {
    process.await("/groups/" + encode(group) + "/" + action, waitTimeout, fields);
  }

  /** Takes over a transactional ID, which aborts its open transaction and fences its producer. */
  public void fenceProducer(String transactionalId) {
    process.post("/producers/" + encode(transactionalId) + "/fence");
  }

  /** Removes all faults. */
  public void clearFaults() {
    process.delete("/faults");
    faultClearings.incrementAndGet();
  }

  /** Removes the faults that were injected into one broker. */
  public void clearFaults(int nodeId) {
    process.delete("/faults?nodeId=" + nodeId);
  }

  /**
   * Sends any Kafka request, such as {@code ListGroups}, and returns the response as maps and lists. Field names are
   * Kafka's in camel case. 64-bit integers are strings, other integers are {@code Long}s, and bytes are base64.
   */
  public Map<String, Object> request(String api, int version, Map<String, ?> body) {
    return process.post("/requests", "api", api, "version", version, "body", body).fields();
  }

  /** Like {@link #request(String, int, Map)}, but to a specific broker. */
  public Map<String, Object> request(int nodeId, String api, int version, Map<String, ?> body) {
    return process.post("/requests", "api", api, "version", version, "body", body, "nodeId", nodeId).fields();
  }

  /**
   * Shuts down and waits for the process to exit. This is idempotent. Afterwards, it throws what
   * {@link #verifyFaults()} would have thrown.
   */
  @Override
  public void close() {
    try {
      verifyFaults();
    } finally {
      process.close();
    }
  }

  /** Waits for other tests that use this broker. The same thread must call {@link #endTest}, even on failure. */
  void beginTest(boolean reset) {
    runningTest.lock();
    if (reset) reset();
  }

  /** @param failure what the test has thrown, or null */
  void endTest(Throwable failure) {
    if (!runningTest.isHeldByCurrentThread()) return;
    try {
      if (process.isAlive()) recover();
      verifyFaults();
    } catch (AssertionError unfired) {
      // Throwing would turn a test that an assumption has aborted into a failure.
      if (failure == null) throw unfired;
      failure.addSuppressed(unfired);
    } finally {
      runningTest.unlock();
    }
  }

  /** Clears all injected failures, but keeps the data. */
  void recover() {
    clearFaults();
  }

  private void createDeclaredTopics() {
    for (var topic : declaredTopics) {
      try {
        createTopic(topic, partitions);
      } catch (SamsaException e) {
        // The init file also declares the topic, or a connected client has auto-created it.
        if (!"TOPIC_ALREADY_EXISTS".equals(e.error())) throw e;
      }
    }
  }

  private Node awaitNode(String path) {
    return Node.of(process.send("GET", path + "?timeoutMs=" + waitTimeout.toMillis(), null, waitTimeout));
  }

  private static String pathOf(String topic) {
    return "/topics/" + encode(topic);
  }

  /** Whether the records of open and aborted transactions are hidden. */
  public enum Isolation { READ_COMMITTED, READ_UNCOMMITTED }

  /** A snapshot of one broker's state. Its URLs are null while it is down. */
  public record Node(int nodeId, String address, boolean isRunning, String httpUrl, String schemaRegistryUrl) {
    static Node of(Json json) {
      return new Node(json.integer("nodeId"), json.string("address"), (Boolean) json.get("isRunning").value(),
          json.string("httpUrl"), json.string("schemaRegistryUrl"));
    }
  }

  /** A topic's metadata. */
  public record Topic(String name, String topicId, List<Partition> partitions) {}

  /** A partition's metadata. Brokers are identified by their node IDs. */
  public record Partition(int partition, int leader, int leaderEpoch, List<Integer> replicas, List<Integer> isr) {
    static Partition of(Json json) {
      return new Partition(json.integer("partition"), json.integer("leader"), json.integer("leaderEpoch"),
          json.list("replicas", Partition::nodeId), json.list("isr", Partition::nodeId));
    }

    private static int nodeId(Json json) {
      return ((Number) json.value()).intValue();
    }
  }

  /** Where a record was written. */
  public record Produced(int partition, long offset, Instant timestamp) {
    static Produced of(Json json) {
      return new Produced(json.integer("partition"), json.number("offset"),
          Instant.ofEpochMilli(json.number("timestamp")));
    }
  }

  /** A group's committed offset, which is that of the next record it reads. */
  public record Offset(String topic, int partition, long offset) {
    static Offset of(Json json) {
      return new Offset(json.string("topic"), json.integer("partition"), json.number("offset"));
    }
  }

  /** The number of a queue's messages in each state. */
  public record QueueCounts(long waiting, long active, long delayed, long dead) {}

  /** The options of a broker or cluster. */
  public static final class Builder {
    private final List<String> topics = new ArrayList<>();
    private final Map<String, String> configs = new LinkedHashMap<>();
    private final Set<String> flags = new LinkedHashSet<>();
    private int partitions = -1;
    private String init = "";
    private String propertiesLocation = "";
    private boolean isLikeEmbeddedKafka;

    private Builder() {}

    /** Adds topics that exist from the start and after each reset. */
    public Builder topics(String... names) {
      topics.addAll(List.of(names));
      return this;
    }

    /** Sets the partition count of {@link #topics} and of automatically created topics. The default is 1. */
    public Builder partitions(int count) {
      partitions = count;
      return this;
    }

    /** Sets a broker config. An unknown key makes startup fail. */
    public Builder config(String key, Object value) {
      configs.put(key, String.valueOf(value));
      return this;
    }

    /** Reads broker configs from a file or resource (see {@link #init}). Unknown keys only cause warnings. */
    public Builder configFile(String location) {
      propertiesLocation = location;
      return this;
    }

    /**
     * Declares topics, records, schemas, users and ACLs that exist from the start and after each reset.
     *
     * @param location a YAML or JSON file as for {@code samsa start --init}. Without the prefix {@code classpath:} or
     *     {@code file:}, it is a file if that exists, and a classpath resource otherwise. A resource inside a jar
     *     cannot refer to other files
     */
    public Builder init(String location) {
      init = location;
      return this;
    }

    /** Acts as an Apache Kafka release, such as {@code 3.7}: clients get its APIs, features and config names. */
    public Builder kafkaVersion(String version) {
      flags.add("--kafka-version=" + version);
      return this;
    }

    /** Keeps a single broker's data in a temporary directory instead of memory. */
    public Builder temporaryStorage() {
      flags.add("--storage=temporary");
      return this;
    }

    /** Makes a killed broker of a cluster lose part of its unflushed writes, as in a power failure. */
    public Builder losesWrites() {
      flags.add("--loses-writes");
      return this;
    }

    /** Starts a single broker, and waits until clients can connect. */
    public SamsaBroker start() {
      return launch(0);
    }

    /** Starts a cluster, and waits until clients can connect. */
    public SamsaCluster startCluster(int brokers) {
      if (brokers < 1) throw new IllegalArgumentException("a cluster needs at least 1 broker, not " + brokers);
      return (SamsaCluster) launch(brokers);
    }

    /** Applies the defaults of Spring's {@code @EmbeddedKafka}. */
    Builder likeEmbeddedKafka() {
      isLikeEmbeddedKafka = true;
      return partitions(2);
    }

    /** Starts the broker or cluster that an annotation describes. {@code resolve} replaces placeholders. */
    SamsaBroker start(SamsaTest annotation, UnaryOperator<String> resolve) {
      if (annotation.partitions() != 0) partitions(annotation.partitions());
      for (var topic : annotation.topics()) topics(resolve.apply(topic));
      var properties = new Properties();
      for (var line : annotation.brokerProperties()) {
        try {
          properties.load(new StringReader(resolve.apply(line)));
        } catch (IOException e) {
          throw new SamsaException("invalid broker property " + line, e);
        }
      }
      // Kafka has ignored this key since 3.0, but it is common in @EmbeddedKafka annotations.
      properties.remove("port");
      properties.forEach((key, value) -> config((String) key, value));
      var location = resolve.apply(annotation.brokerPropertiesLocation());
      if (!location.isBlank()) configFile(resolveFile(location, resolve, properties));
      // Tests assign replicas to broker 0.
      if (isLikeEmbeddedKafka && annotation.brokers() == 0 && !properties.containsKey("broker.id")) {
        flags.add("--default=node.id=0");
      }
      init(resolve.apply(annotation.init()));
      var version = resolve.apply(annotation.kafkaVersion());
      if (!version.isBlank()) kafkaVersion(version);
      return annotation.brokers() == 0 ? start() : startCluster(annotation.brokers());
    }

    /** Adds a file's configs to {@code all}. Returns the file's path, or that of a copy if it has placeholders. */
    private String resolveFile(String location, UnaryOperator<String> resolve, Properties all) {
      var file = Path.of(fileOf(location));
      try (var in = Files.newInputStream(file)) {
        var original = new Properties();
        original.load(in);
        var resolved = new Properties();
        original.forEach((key, value) -> resolved.put(key, resolve.apply((String) value)));
        resolved.forEach(all::putIfAbsent);
        if (resolved.equals(original)) return file.toString();
        var copy = Files.createTempFile("samsa-", ".properties");
        copy.toFile().deleteOnExit();
        try (var out = Files.newOutputStream(copy)) {
          resolved.store(out, null);
        }
        return copy.toString();
      } catch (IOException e) {
        throw new SamsaException("cannot read " + location, e);
      }
    }

    private SamsaBroker launch(int brokers) {
      var options = new ArrayList<>(flags);
      if (brokers > 0) options.add("--brokers=" + brokers);
      if (partitions != -1) options.addAll(List.of("--default", "num.partitions=" + partitions));
      configs.forEach((key, value) -> options.addAll(List.of("--set", key + "=" + value)));
      if (!init.isEmpty()) options.addAll(List.of("--init", fileOf(init)));
      if (!propertiesLocation.isEmpty()) options.add(fileOf(propertiesLocation));
      var process = new SamsaProcess(options);
      var broker = brokers > 0 ? new SamsaCluster(process, this) : new SamsaBroker(process, this);
      try {
        broker.createDeclaredTopics();
      } catch (RuntimeException e) {
        broker.close();
        throw e;
      }
      return broker;
    }

    /** Copies a resource only if it is inside a jar, so that paths in it stay relative to its directory. */
    private String fileOf(String location) {
      var name = location.replaceFirst("^(classpath:|file:)", "");
      if (!location.startsWith("classpath:") && Files.exists(Path.of(name))) {
        return Path.of(name).toAbsolutePath().toString();
      }
      var loader = Thread.currentThread().getContextClassLoader();
      var resource = location.startsWith("file:") ? null : loader.getResource(name.replaceFirst("^/", ""));
      if (resource == null) throw new SamsaException("there is no file or classpath resource " + location);
      try (var in = resource.openStream()) {
        if (resource.getProtocol().equals("file")) return Path.of(resource.toURI()).toString();
        var copy = Files.createTempFile("samsa-", "-" + Path.of(name).getFileName());
        copy.toFile().deleteOnExit();
        try (var out = Files.newOutputStream(copy)) {
          in.transferTo(out);
        }
        return copy.toString();
      } catch (IOException | URISyntaxException e) {
        throw new SamsaException("cannot read " + resource, e);
      }
    }
  }
}
