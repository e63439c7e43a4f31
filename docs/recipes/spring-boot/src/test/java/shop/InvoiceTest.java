package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaTest;
import java.util.Set;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.ContainerTestUtils;
import org.springframework.kafka.test.utils.KafkaTestUtils;

/** Written for spring-kafka-test, whose utilities and broker bean keep working. */
@SpringBootTest(properties = "shop.invoices=invoices")
@SamsaTest(topics = {"orders", "${shop.invoices}"}, brokerProperties = "auto.create.topics.enable=false")
class InvoiceTest {
  @Autowired EmbeddedKafkaBroker broker;
  @Autowired KafkaTemplate<String, String> kafka;
  @Autowired KafkaListenerEndpointRegistry listeners;

  @Test
  void anOrderIsInvoiced() {
    ContainerTestUtils.waitForAssignment(listeners.getListenerContainer("shop"), broker.getPartitionsPerTopic());
    var config = KafkaTestUtils.consumerProps(broker.getBrokersAsString(), "test");
    try (var consumer = new KafkaConsumer<Integer, String>(config)) {
      broker.consumeFromAnEmbeddedTopic(consumer, "invoices");
      kafka.send("orders", "tea");
      assertEquals("3 EUR for tea", KafkaTestUtils.getSingleRecord(consumer, "invoices").value());
    }
  }

  @Test
  void theBrokerIsDescribed(@Value("${spring.embedded.kafka.brokers}") String address) {
    assertEquals(address, broker.getBrokersAsString());
    assertEquals(2, broker.getPartitionsPerTopic());
    broker.addTopics("refunds");
    assertEquals(Set.of("orders", "invoices", "refunds"), broker.getTopics());
    assertEquals(2, kafka.partitionsFor("refunds").size());
  }
}
