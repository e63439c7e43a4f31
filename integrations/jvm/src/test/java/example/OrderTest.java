package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.Fault;
import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

@SamsaTest(topics = "orders")
class OrderTest {
  @Test
  void anOrderSurvivesALeaderChange(SamsaBroker samsa) throws Exception {
    var fault = samsa.inject(Fault.error("NOT_LEADER_OR_FOLLOWER").api("Produce").count(1));

    var config = samsa.producerProperties();
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "tea")).get();
    }

    assertEquals(1, fault.fired());
    assertEquals("tea", samsa.waitForRecord("orders").value());
  }
}
