package dev.samsa.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import dev.samsa.junit.SamsaBroker.Isolation;
import dev.samsa.junit.SamsaBroker.Offset;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Apache Kafka's client is the reference for what was written and read. */
@SamsaTest(
    topics = "orders",
    partitions = 3,
    brokerProperties = {"message.max.bytes = 5000", "listeners=PLAINTEXT://localhost:0", "port=9092"})
@Execution(ExecutionMode.CONCURRENT)
class BrokerTest {
  private static final String AWKWARD = "\"\\ \n\t\u0001 \u00e9 \uD83C\uDF75";
  private static final byte[] BINARY = {0, -1, -2};

  private final SamsaBroker samsa;

  BrokerTest(SamsaBroker samsa) {
    this.samsa = samsa;
  }

  /** Every test leaves a topic behind, so this checks the reset, and that concurrent tests do not overlap. */
  @BeforeEach
  void startsEmpty(SamsaBroker parameter) {
    assertSame(samsa, parameter);
    assertEquals(List.of("orders"), samsa.topics());
    assertEquals(List.of(), samsa.records("orders"));
    samsa.createTopic("leftover", 1);
  }

  @Test
  void aKafkaConsumerReadsWhatWasProduced() {
    var time = Instant.ofEpochMilli(1_700_000_000_000L);
    var message = Message.to("orders").key("ada").value(AWKWARD).header("a", BINARY).partition(2).timestamp(time);
    assertEquals(List.of(new SamsaBroker.Produced(2, 0, time)), samsa.produce(List.of(message), "gzip"));
    var group = "billing/eu 1+";
    Map<String, Object> config =
        Map.of("bootstrap.servers", samsa.bootstrapServers(), "group.id", group, "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      var record = consumer.poll(samsa.waitTimeout()).iterator().next();
      assertEquals(List.of("ada", AWKWARD, 2), List.of(record.key(), record.value(), record.partition()));
      assertEquals(time.toEpochMilli(), record.timestamp());
      assertArrayEquals(BINARY, record.headers().lastHeader("a").value());
      consumer.commitSync();
      assertTrue(samsa.waitForConsumerGroup(group).contains(new Offset("orders", 2, 1)));
    }
  }

  @Test
  void readsWhatAKafkaProducerWrote() throws Exception {
    var sent = new ProducerRecord<byte[], byte[]>("orders", 1, 1_700_000_000_000L, null, BINARY);
    sent.headers().add("a", BINARY).add("a", AWKWARD.getBytes(UTF_8)).add(AWKWARD, null).add("b", BINARY);
    Map<String, Object> config = Map.of("bootstrap.servers", samsa.bootstrapServers());
    try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
      producer.send(sent).get();
    }
    var record = samsa.waitForRecord("orders");
    assertEquals(List.of("orders", 1, 0L), List.of(record.topic(), record.partition(), record.offset()));
    assertEquals(1_700_000_000_000L, record.timestamp().toEpochMilli());
    assertNull(record.key());
    assertArrayEquals(BINARY, record.valueBytes());
    assertEquals(List.of("a", AWKWARD, "b"), record.headerKeys());
    assertArrayEquals(BINARY, record.headers("a").get(0));
    assertArrayEquals(BINARY, record.headers("b").get(0));
    assertEquals(AWKWARD, record.header("a"));
    assertNull(record.headers(AWKWARD).get(0));
    assertEquals(List.of(), record.headers("missing"));
  }

  @Test
  void topicsAreCreatedDescribedAndDeleted() {
    assertEquals(3, samsa.describeTopic("orders").partitions().size());
    samsa.createTopic("users", 1, Map.of("cleanup.policy", "compact"));
    assertEquals(List.of(new SamsaBroker.Partition(0, 1, 0, List.of(1), List.of(1))),
        samsa.describeTopic("users").partitions());
    assertEquals("INVALID_RECORD", errorOf(() -> samsa.produce("users", "a compacted topic needs keys")));
    assertEquals("TOPIC_ALREADY_EXISTS", errorOf(() -> samsa.createTopic("users", 1)));
    samsa.deleteTopic("users");
    assertFalse(samsa.topics().contains("users"));
  }

  @Test
  void brokerPropertiesApply() {
    assertEquals("MESSAGE_TOO_LARGE", errorOf(() -> samsa.produce("orders", "x".repeat(6000))));
    assertTrue(samsa.bootstrapServers().startsWith("localhost:"), samsa.bootstrapServers());
    samsa.produce("automatic", "tea");
    assertEquals(3, samsa.describeTopic("automatic").partitions().size());
  }

  @Test
  void aWaitReportsWhatIsMissing() {
    samsa.produce("orders", "tea");
    samsa.waitForRecords("orders", 1);
    var timeout = samsa.waitTimeout();
    // The message has the count only if one check completes before the timeout.
    samsa.setWaitTimeout(Duration.ofSeconds(1));
    try {
      var failure = assertThrows(SamsaException.class, () -> samsa.waitForRecords("orders", 3));
      assertEquals("REQUEST_TIMED_OUT", failure.error());
      assertTrue(failure.getMessage().contains("1 of 3"), failure.getMessage());
    } finally {
      samsa.setWaitTimeout(timeout);
    }
  }

  @Test
  void transactionsCommitAndAbort() {
    samsa.transaction().send(Message.to("leftover").value("aborted")).abort();
    samsa.transaction().send(Message.to("leftover").value("committed")).sendOffset("billing", "orders", 0, 7).commit();
    assertEquals("committed", samsa.waitForRecord("leftover").value());
    assertEquals(List.of("committed"), values(samsa.consume("leftover", 0, 0, 10)));
    assertEquals(List.of("aborted"),
        values(samsa.consume("leftover", 0, 0, 1, Duration.ZERO, Isolation.READ_UNCOMMITTED)));
    assertEquals(List.of(new Offset("orders", 0, 7)), samsa.committedOffsets("billing"));
  }

  @Test
  void aBarrierHoldsARequestUntilItIsClosed() {
    CompletableFuture<?> produced;
    try (var barrier =
        samsa.inject(Fault.barrier().api("Produce").topic("orders").clientId("samsa-embedded").count(1))) {
      produced = CompletableFuture.runAsync(() -> samsa.produce("orders", "tea"), task -> new Thread(task).start());
      barrier.waitUntilFired(1);
      assertFalse(produced.isDone());
    }
    produced.join();
    assertEquals(List.of("tea"), values(samsa.records("orders")));
  }

  @Test
  void aFaultAfterProcessingKeepsTheRecord() {
    samsa.inject(Fault.error("POLICY_VIOLATION").api("Produce").clientId("samsa-embedded").afterProcessing());
    assertEquals("POLICY_VIOLATION", errorOf(() -> samsa.produce("leftover", "tea")));
    samsa.clearFaults();
    samsa.produce("leftover", "milk");
    assertEquals(List.of("tea", "milk"), values(samsa.records("leftover")));
  }

  @Test
  void everyKindOfFaultIsAcceptedAndTyposAreNot() {
    var faults =
        List.of(Fault.delay(Duration.ofSeconds(1)), Fault.disconnect(), Fault.blackHole(), Fault.refuseWrites("EIO"));
    for (var fault : faults) assertEquals(0, samsa.inject(fault.clientId("nobody").optional()).fired());
    assertEquals("INVALID_REQUEST", errorOf(() -> samsa.inject(Fault.barrier().api("Produse"))));
  }

  @Test
  void aFaultSelectsByPartitionAndPosition() {
    var reject = Fault.error("POLICY_VIOLATION").api("Produce").clientId("samsa-embedded");
    samsa.inject(reject.partition("orders", 1).nth(2));
    for (int partition : List.of(1, 0, 0)) samsa.produce(Message.to("orders").partition(partition));
    assertEquals("POLICY_VIOLATION", errorOf(() -> samsa.produce(Message.to("orders").partition(1))));
    samsa.produce(Message.to("orders").partition(1));
  }

  @Test
  void aFaultThatNeverFiredIsReportedOnceAndTheResetHappens() {
    samsa.inject(Fault.disconnect().clientId("biling").group("g").transactionalId("t").probability(0.5, 7));
    samsa.inject(Fault.disconnect().api("Fetch").hasRecords().optional());
    var message = assertThrows(AssertionError.class, samsa::reset).getMessage();
    assertTrue(message.matches("(?s).*biling.*never fired.*") && !message.contains("Fetch"), message);
    assertEquals(List.of("orders"), samsa.topics());
  }

  @Test
  void aCallbackRunsWhileItsRequestIsHeldAndItsFailureIsReported() {
    var events = new CopyOnWriteArrayList<String>();
    Runnable callback = () -> {
      events.add("held");
      if (events.size() > 1) throw new IllegalStateException("the second call");
    };
    samsa.inject(Fault.callback(callback).api("Produce").clientId("samsa-embedded"));
    for (var order : List.of("tea", "milk")) {
      samsa.produce("orders", order);
      events.add(order);
    }
    assertEquals(List.of("held", "tea", "held", "milk"), events);
    assertEquals("the second call", assertThrows(AssertionError.class, samsa::verifyFaults).getCause().getMessage());
  }

  @Test
  void aGroupIsRewound() {
    for (var order : List.of("tea", "milk")) samsa.produce("leftover", order);
    samsa.transaction().sendOffset("billing", "leftover", 0, 2).commit();
    samsa.waitForConsumerGroup("billing");
    samsa.redeliver("billing", "leftover", 0, 1);
    assertEquals(List.of(new Offset("leftover", 0, 1)), samsa.committedOffsets("billing"));
    samsa.redeliver("billing");
    assertEquals(List.of(new Offset("leftover", 0, 0)), samsa.committedOffsets("billing"));
    assertEquals("GROUP_ID_NOT_FOUND", errorOf(() -> samsa.expireMembers("biling")));
    assertEquals("GROUP_ID_NOT_FOUND", errorOf(() -> samsa.rebalance("biling")));
  }

  @Test
  void aFencedProducerCannotCommit() throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", samsa.bootstrapServers(), "transactional.id", "payments");
    try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>("orders", BINARY)).get();
      samsa.fenceProducer("payments");
      assertThrows(ProducerFencedException.class, producer::commitTransaction);
    }
    assertEquals(List.of(), samsa.records("orders"));
  }

  @Test
  void compactionLeavesTheLastRecordOfEachKey() {
    samsa.createTopic("prices", 1, Map.of("cleanup.policy", "compact"));
    samsa.produce("prices", "tea", "1");
    samsa.produce("prices", "tea", "2");
    samsa.produce("prices", "milk", (String) null);
    samsa.compact("prices");
    assertEquals(2, samsa.records("prices").size());
    samsa.compact("prices", true);
    assertEquals(1, samsa.records("prices").size());
  }

  @Test
  void theClockAdvances() {
    var tomorrow = samsa.now().plus(Duration.ofDays(1));
    assertFalse(samsa.advanceClock(Duration.ofDays(1)).isBefore(tomorrow));
    assertFalse(samsa.produce("orders", "tea").timestamp().isBefore(tomorrow));
  }

  @Test
  void sendsAnyRequest() {
    var topic = Json.object("name", "orders", "count", 5, "assignments", null);
    var response = new Json(samsa.request("CreatePartitions", 3, Map.of("topics", List.of(topic))));
    assertEquals(List.of(0), response.list("results", result -> result.integer("errorCode")));
    assertEquals(5, samsa.describeTopic("orders").partitions().size());
  }

  @Test
  void servesTheSchemaRegistry() throws Exception {
    assertEquals("[]", http(samsa.schemaRegistryUrl() + "/subjects", null));
  }

  @Test
  void waitsForAQueue() throws Exception {
    samsa.produce("leftover", "tea");
    var queue = samsa.httpUrl() + "/queues/leftover";
    var receipts =
        Json.parse(http(queue + "/receive?wait=30000", "{}")).list("messages", each -> each.string("receipt"));
    http(queue + "/acknowledge", Json.write(Map.of("receipts", receipts)));
    assertEquals(new SamsaBroker.QueueCounts(0, 0, 0, 0), samsa.waitForQueue("leftover"));
  }

  @Nested
  class Inner {
    @Test
    void sharesTheBrokerOfTheEnclosingClass(SamsaBroker parameter) {
      assertSame(samsa, parameter);
    }
  }

  private static String http(String url, String body) throws Exception {
    var connection = URI.create(url).toURL().openConnection();
    connection.setRequestProperty("Accept", "application/json");
    if (body != null) {
      connection.setRequestProperty("Content-Type", "application/json");
      connection.setDoOutput(true);
      connection.getOutputStream().write(body.getBytes(UTF_8));
    }
    try (var in = connection.getInputStream()) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  private static String errorOf(Runnable call) {
    return assertThrows(SamsaException.class, call::run).error();
  }

  static List<String> values(List<KafkaRecord> records) {
    return records.stream().map(KafkaRecord::value).toList();
  }
}
