package spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaTest;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** The expected behaviour is that of {@code @EmbeddedKafka}: the `jvm-spring` suite also runs this class with it. */
@SpringJUnitConfig
@TestPropertySource(properties = {"shop.topic=orders", "shop.max.bytes=5000"})
@SamsaTest(topics = "${shop.topic}", brokerPropertiesLocation = "classpath:/${shop.file:placeholders}.properties")
@DirtiesContext
class PlaceholdersTest {
  @Configuration
  static class Empty {}

  @Test
  void placeholdersInThePropertiesFileAreResolved(@Autowired EmbeddedKafkaBroker broker) throws Exception {
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", broker.getBrokersAsString()))) {
      var orders = new ConfigResource(ConfigResource.Type.TOPIC, "orders");
      var configs = admin.describeConfigs(List.of(orders)).all().get().get(orders);
      assertEquals("5000", configs.get("max.message.bytes").value());
    }
  }
}
