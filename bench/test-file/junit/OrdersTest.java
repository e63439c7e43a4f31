package junit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import java.io.IOException;
import java.io.StringReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.condition.DisabledIfEnvironmentVariable;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** The JUnit twin of orders.mjs. With CONSUMER_PROPERTIES it uses another broker, and otherwise Samsa's extension. */
class OrdersTest {
  private static final int TESTS = 20;

  @SamsaTest
  @DisabledIfEnvironmentVariable(named = "CONSUMER_PROPERTIES", matches = "(?s).+")
  static class WithSamsaTest {
    @RepeatedTest(TESTS)
    void anOrderArrives(SamsaBroker samsa, RepetitionInfo test) throws Exception {
      sendAndReceive(test.getCurrentRepetition(), samsa.producerProperties(), samsa.consumerProperties(Map.of()));
    }
  }

  @EnabledIfEnvironmentVariable(named = "CONSUMER_PROPERTIES", matches = "(?s).+")
  static class WithAnotherBrokerTest {
    @RepeatedTest(TESTS)
    void anOrderArrives(RepetitionInfo test) throws Exception {
      sendAndReceive(test.getCurrentRepetition(), read("PRODUCER_PROPERTIES"), read("CONSUMER_PROPERTIES"));
    }

    private static Properties read(String variable) throws IOException {
      var properties = new Properties();
      properties.load(new StringReader(System.getenv(variable)));
      return properties;
    }
  }

  private static void sendAndReceive(int number, Properties ofProducer, Properties ofConsumer) throws Exception {
    var topic = "orders-" + number;
    try (var producer = new KafkaProducer<>(ofProducer, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(topic, "tea " + number)).get();
    }

    ofConsumer.put("group.id", "billing-" + number);
    ofConsumer.put("auto.offset.reset", "earliest");
    ofConsumer.put("fetch.max.wait.ms", System.getenv("FETCH_WAIT_MS"));
    try (var consumer = new KafkaConsumer<>(ofConsumer, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      assertEquals("tea " + number, consumer.poll(Duration.ofMinutes(1)).iterator().next().value());
    }
  }
}
