import dev.samsa.junit.SamsaBroker;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;

/** Measures the waits of Kafka's Java clients for {@code waits.ts}. */
public class Waits {
  private static final int ROUNDS = Integer.parseInt(System.getenv("ROUNDS"));
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private interface Work {
    void run() throws Exception;
  }

  public static void main(String[] args) {
    try (var samsa = SamsaBroker.builder().topics("orders").partitions(2).start()) {
      samsa.setWaitTimeout(TIMEOUT);
      consumer(samsa);
      producer(samsa);
      streams(samsa, "classic");
      streams(samsa, "streams");
    } catch (Exception failure) {
      failure.printStackTrace();
      // The clients' threads would keep the JVM alive.
      System.exit(1);
    }
  }

  private static void consumer(SamsaBroker samsa) throws Exception {
    var first = new Member(samsa);
    first.start();
    until(() -> first.partitions == 2);
    for (int round = 0; round < ROUNDS; round++) {
      samsa.produce("orders", "tea");
      measure("Java", "commit", () -> samsa.waitForConsumerGroup("billing"));

      var second = new Member(samsa);
      measure("Java", "join", () -> {
        second.start();
        until(() -> first.partitions == 1 && second.partitions == 1);
      });
      second.close();
      measure("Java", "takeover", () -> until(() -> first.partitions == 2));

      samsa.assertNoFindings();
      measure("Java", "reset", samsa::reset);
      samsa.produce("orders", "milk");
      samsa.waitForConsumerGroup("billing");
    }
    first.close();
  }

  private static void producer(SamsaBroker samsa) throws Exception {
    var record = new ProducerRecord<String, String>("invoices", "tea");
    var properties = samsa.producerProperties();
    try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
      producer.send(record).get();
      for (int round = 0; round < ROUNDS; round++) {
        samsa.reset();
        measure("Java", "send", () -> producer.send(record).get());
        if (samsa.records("invoices").size() != 1) throw new IllegalStateException("the record was not stored once");
      }
    }
  }

  private static void streams(SamsaBroker samsa, String protocol) throws Exception {
    samsa.reset();
    var seen = new AtomicInteger();
    var builder = new StreamsBuilder();
    builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String())).foreach((_, _) -> seen.incrementAndGet());
    var state = Files.createTempDirectory("samsa-waits");
    var own = Map.of("application.id", "counter", "group.protocol", protocol, "state.dir", state.toString());

    var streams = new KafkaStreams(builder.build(), samsa.streamsProperties(own));
    streams.start();
    for (int round = 1; round <= ROUNDS; round++) {
      int expected = round;
      samsa.produce("orders", "tea");
      until(() -> seen.get() == expected);
      samsa.waitForConsumerGroup("counter");
      measure("Streams, " + protocol + " protocol", "streams", samsa::reset);
    }
    streams.close();
    try (var files = Files.walk(state)) {
      for (var file : files.toList().reversed()) Files.delete(file);
    }
  }

  private static void measure(String client, String wait, Work work) throws Exception {
    long startedAt = System.nanoTime();
    work.run();
    System.out.println("wait;" + client + ";" + wait + ";" + (System.nanoTime() - startedAt) / 1e6);
  }

  private static void until(BooleanSupplier condition) throws InterruptedException {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - deadline > 0) throw new IllegalStateException("timed out after " + TIMEOUT);
      Thread.sleep(1);
    }
  }

  /** A consumer that polls until it is closed. */
  private static final class Member extends Thread implements ConsumerRebalanceListener {
    private final KafkaConsumer<String, String> consumer;
    volatile int partitions;

    Member(SamsaBroker samsa) {
      var properties = samsa.consumerProperties(Map.of("group.id", "billing", "auto.offset.reset", "earliest"));
      consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
    }

    @Override
    public void run() {
      try (consumer) {
        consumer.subscribe(List.of("orders"), this);
        while (true) consumer.poll(Duration.ofSeconds(1));
      } catch (WakeupException closing) {
        partitions = 0;
      }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> added) {
      partitions = consumer.assignment().size();
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> removed) {
      partitions = 0;
    }

    void close() throws InterruptedException {
      consumer.wakeup();
      join();
    }
  }
}
