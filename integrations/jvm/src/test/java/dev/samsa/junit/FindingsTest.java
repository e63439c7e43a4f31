package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.*;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

@SamsaTest(topics = "orders", brokerProperties = "message.max.bytes=1000")
class FindingsTest {
  @Test
  void aWaitNamesTheConfigThatMadeAGroupSkipRecords(SamsaBroker samsa) {
    samsa.produce("orders", "tea");
    Map<String, Object> config =
        Map.of("bootstrap.servers", samsa.bootstrapServers(), "group.id", "billing", "enable.auto.commit", false);
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      while (samsa.trace(TracedRequest.all().api("Fetch").topic("orders")).isEmpty()) {
        consumer.poll(Duration.ofMillis(50));
      }
      var message = timeoutOf(samsa, () -> samsa.waitForConsumerGroup("billing"));
      assertTrue(message.contains("starts-at-latest") && message.contains("auto.offset.reset"), message);
      assertFalse(message.contains("fromBeginning"), message);
    }
    assertTrue(assertThrows(AssertionError.class, samsa::assertNoFindings).getMessage().contains("starts-at-latest"));
  }

  @Test
  void onlyTheStrictAssertionFailsForANote(SamsaBroker samsa) {
    Map<String, Object> config = Map.of("bootstrap.servers", samsa.bootstrapServers());
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", 0, 1_600_000_000_000L, "ada", "tea"));
    }
    samsa.assertNoFindings();
    assertThrows(AssertionError.class, samsa::assertNoFindingsStrict);
    samsa.assertNoFindingsStrict("expired-timestamp");
  }

  @Test
  void aRejectedRecordIsAFindingAndIsInTheTrace(SamsaBroker samsa) {
    samsa.assertNoFindings();
    Map<String, Object> config = Map.of("bootstrap.servers", samsa.bootstrapServers(), "client.id", "the shop");
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      assertThrows(ExecutionException.class, producer.send(new ProducerRecord<>("orders", "x".repeat(2000)))::get);
    }

    var request = samsa.trace(TracedRequest.all().api("Produce").clientId("the shop").skipIdle()).get(0);
    assertEquals(List.of("the shop", "MESSAGE_TOO_LARGE"), List.of(request.clientId(), request.error()));
    assertEquals("orders", request.partitions().get(0).topic());
    assertEquals(List.of(), samsa.trace(TracedRequest.all().api("Produce").after(request.sequence())));
    assertEquals(List.of(), samsa.trace(TracedRequest.all().group("billing")));
    assertTrue(samsa.trace(TracedRequest.all()).size() > 1);
    assertEquals(List.of("the shop"), samsa.clients().stream().map(ConnectedClient::clientId).toList());
    assertEquals(List.of("record-rejected"), samsa.findings().stream().map(Finding::code).toList());
    var finding = samsa.findings().get(0);
    var command = finding.commands().get(0).command();
    assertTrue(command.contains(" config set topic orders max.message.bytes="), command);
    assertTrue(finding.toString().endsWith("\n  Raise the limit: " + command), finding.toString());
    assertEquals(null, finding.action());

    assertTrue(timeoutOf(samsa, () -> samsa.waitForRecord("orders")).contains("record-rejected"));
    assertTrue(assertThrows(AssertionError.class, samsa::assertNoFindings).getMessage().contains("record-rejected"));
    samsa.assertNoFindings("record-rejected");
  }

  private static String timeoutOf(SamsaBroker samsa, Runnable wait) {
    var timeout = samsa.waitTimeout();
    samsa.setWaitTimeout(Duration.ofSeconds(1));
    try {
      return assertThrows(SamsaException.class, wait::run).getMessage();
    } finally {
      samsa.setWaitTimeout(timeout);
    }
  }
}
