package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.samsa.junit.KafkaRecord;
import dev.samsa.junit.SamsaCluster;
import dev.samsa.junit.SamsaTest;
import java.util.List;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

@SamsaTest(brokers = 3, topics = "orders")
class FailoverTest {
  @Test
  void noOrderIsLostWhenTheLeaderDies(SamsaCluster cluster) throws Exception {
    var config = cluster.producerProperties();
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "tea")).get();
      int leader = cluster.leaderOf("orders", 0).nodeId();
      cluster.kill(leader);
      producer.send(new ProducerRecord<>("orders", "milk")).get();
      assertNotEquals(leader, cluster.leaderOf("orders", 0).nodeId());
    }
    var orders = cluster.waitForRecords("orders", 2);
    assertEquals(List.of("tea", "milk"), orders.stream().map(KafkaRecord::value).toList());
  }
}
