package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A reset waits only 2 s for an evicted consumer to rejoin. */
@Tag("real-time")
@SamsaTest(topics = "orders")
class ConnectedConsumerTest {
  private final List<String> received = new CopyOnWriteArrayList<>();
  private final AtomicBoolean stop = new AtomicBoolean();

  @Test
  void aConsumerReceivesEachRecordOnceAndInOrderAfterAReset(SamsaBroker samsa) {
    var application = CompletableFuture.runAsync(() -> consume(samsa), task -> new Thread(task).start());
    try {
      for (var orders : List.of(List.of("a"), List.of("b", "c", "d"), List.of("e", "f"))) {
        if (!received.isEmpty()) samsa.reset();
        received.clear();
        samsa.produce(orders.stream().map(order -> Message.to("orders").value(order)).toList(), "none");
        samsa.waitForConsumerGroup("billing");
        assertEquals(orders, received);
      }
    } finally {
      stop.set(true);
      application.join();
    }
  }

  private void consume(SamsaBroker samsa) {
    Map<String, Object> config = Map.of("bootstrap.servers", samsa.bootstrapServers(), "group.id", "billing",
        "auto.offset.reset", "earliest", "heartbeat.interval.ms", 1500, "auto.commit.interval.ms", 100);
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      while (!stop.get()) consumer.poll(Duration.ofMillis(100)).forEach(record -> received.add(record.value()));
    }
  }
}
