package spring;

import static org.junit.jupiter.api.Assertions.*;

import dev.samsa.junit.SamsaTest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;

/** The expected behaviour is that of {@code @EmbeddedKafka}: the `jvm-spring` suite also runs this class with it. */
@SamsaTest(topics = "orders", bootstrapServersProperty = "shop.kafka")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class WithoutContextTest {
  private final EmbeddedKafkaBroker broker = EmbeddedKafkaCondition.getBroker();

  @BeforeAll
  static void addTopic() {
    EmbeddedKafkaCondition.getBroker().addTopics("from-before-all");
  }

  @Test
  void theBrokerIsAParameterAndInSystemProperties(EmbeddedKafkaBroker parameter) {
    assertSame(broker, parameter);
    assertEquals(broker.getBrokersAsString(), System.getProperty("shop.kafka"));
    assertEquals(broker.getBrokersAsString(), System.getProperty("spring.embedded.kafka.brokers"));
  }

  @RepeatedTest(2)
  void topicsHaveTwoPartitionsAndOutliveTests() throws Exception {
    assertEquals(2, broker.getPartitionsPerTopic());
    assertTrue(broker.getTopics().containsAll(Set.of("orders", "from-before-all")));
    assertEquals(2, describe("orders").partitions().size());
    assertEquals(2, describe("from-before-all").partitions().size());
  }

  @Test
  void replicasCanBeAssignedToBrokerZero() throws Exception {
    broker.addTopics(new NewTopic("assigned", Map.of(0, List.of(0))));
    assertEquals(0, describe("assigned").partitions().get(0).replicas().get(0).id());
  }

  @Test
  void anExistingTopicIsRejected() {
    var failure = assertThrows(KafkaException.class, () -> broker.addTopics("orders"));
    assertInstanceOf(TopicExistsException.class, failure.getCause().getCause());
    var result = broker.addTopicsWithResults("orders").get("orders");
    assertInstanceOf(TopicExistsException.class, assertInstanceOf(ExecutionException.class, result).getCause());
    assertThrows(IllegalArgumentException.class, () -> broker.addTopics(new NewTopic("orders", 1, (short) 1)));
  }

  @Test
  void invalidArgumentsAreRejected() {
    assertThrows(IllegalArgumentException.class, () -> broker.addTopics(new NewTopic("replicated", 1, (short) 2)));
    var failure = assertThrows(IllegalStateException.class, () -> broker.consumeFromAnEmbeddedTopic(null, "unknown"));
    assertEquals("topic(s):'[unknown]' are not in embedded topic list", failure.getMessage());
  }

  private TopicDescription describe(String topic) throws Exception {
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", broker.getBrokersAsString()))) {
      return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
    }
  }
}
