package timers;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

class SpringTimersTest {
  @Configuration
  @EnableKafka
  static class Application {
    @Value("${spring.kafka.bootstrap-servers}")
    String servers;

    @Bean
    ConsumerFactory<String, String> consumers() {
      Map<String, Object> own =
          Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest", "metadata.max.age.ms", 7000);
      return new DefaultKafkaConsumerFactory<>(own, StringDeserializer::new, StringDeserializer::new);
    }

    @Bean
    ProducerFactory<String, String> producers() {
      return new DefaultKafkaProducerFactory<>(Map.of("bootstrap.servers", servers));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
      var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
      factory.setConsumerFactory(consumers());
      return factory;
    }

    @KafkaListener(topics = "orders", groupId = "billing", properties = "group.protocol=${protocol}")
    void bill(String order) {}
  }

  @SpringJUnitConfig(Application.class)
  @TestPropertySource(properties = "protocol=classic")
  @SamsaTest(topics = "orders")
  @DirtiesContext
  static class ClassicTest {
    @Test
    void factoriesGetTheTimersThatTheyDoNotSet(
        @Autowired ConsumerFactory<?, ?> consumers, @Autowired ProducerFactory<?, ?> producers) {
      assertEquals("25", consumers.getConfigurationProperties().get("heartbeat.interval.ms"));
      assertEquals(7000, consumers.getConfigurationProperties().get("metadata.max.age.ms"));
      assertEquals("10", producers.getConfigurationProperties().get("retry.backoff.ms"));
    }
  }

  @SpringJUnitConfig(Application.class)
  @TestPropertySource(properties = "protocol=consumer")
  @SamsaTest(topics = "orders")
  @DirtiesContext
  static class NewerProtocolTest {
    @Test
    void aListenerThatRefusesAHeartbeatIntervalStarts(SamsaBroker samsa, @Autowired ConsumerFactory<?, ?> consumers) {
      assertNull(consumers.getConfigurationProperties().get("heartbeat.interval.ms"));
      samsa.produce("orders", "tea");
      samsa.waitForConsumerGroup("billing");
    }
  }
}
