package slice;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.RepeatedTest;

/** Run by slice.test.ts, in the directory of the init file. */
@SamsaTest(init = "init.yaml", reset = SamsaTest.Reset.EACH_TEST)
class SliceTest {
  private static final List<String> EXPECTED = List.of(System.getenv("SLICE_EXPECTED").split(" "));
  private static final BlockingQueue<ConsumerRecord<byte[], byte[]>> RECEIVED = new LinkedBlockingQueue<>();
  private static Thread poller;

  @RepeatedTest(10)
  void theConsumerReadsTheSlice(SamsaBroker samsa) throws Exception {
    if (poller == null) {
      poller = Thread.ofPlatform().daemon().start(() -> poll(samsa.bootstrapServers()));
    }

    var shown = new ArrayList<String>();
    while (shown.size() < EXPECTED.size()) {
      var message = RECEIVED.poll(60, TimeUnit.SECONDS);
      var decoded = samsa.decodedRecords(message.topic()).stream().filter(each -> each.offset() == message.offset());
      var field = decoded.findFirst().orElseThrow().value().replaceAll("[{}\"]", "").replace(':', '=');
      shown.add(message.topic() + ":" + message.offset() + ":" + field);
    }

    shown.sort(Comparator.comparing(each -> each.split(":")[0]));
    assertEquals(EXPECTED, shown);
  }

  /** Keeps polling through all resets. */
  private static void poll(String servers) {
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", "billing",
        "auto.offset.reset", "earliest", "heartbeat.interval.ms", 100);
    try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of("orders", "prices"));
      while (true) {
        consumer.poll(Duration.ofMillis(50)).forEach(RECEIVED::add);
      }
    }
  }
}
