package shop;

import static org.junit.jupiter.api.Assertions.*;

import dev.samsa.junit.*;
import org.junit.jupiter.api.*;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** The nested classes stand for separate test classes that run in this order. */
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class ContextCacheTest {
  private static SamsaBroker first;

  @Configuration
  static class Empty {}

  @Nested
  @Order(1)
  @SpringJUnitConfig(Empty.class)
  @SamsaTest(topics = "orders")
  class First {
    @Test
    void leavesARecordAndAFault(SamsaBroker samsa) {
      first = samsa;
      samsa.produce("orders", "tea");
      samsa.inject(Fault.error("POLICY_VIOLATION").api("Produce").clientId("samsa-embedded").optional());
      assertNull(System.getProperty("spring.kafka.bootstrap-servers"));
    }
  }

  @Nested
  @Order(2)
  @SpringJUnitConfig(Empty.class)
  @SamsaTest(bootstrapServersProperty = "shop.kafka", init = "${shop.init:}", brokerProperties = "log.dir=/nonexistent")
  class OtherAnnotation {
    @Test
    void hasItsOwnBroker(SamsaBroker samsa, @Value("${shop.kafka}") String address) {
      assertNotEquals(first.bootstrapServers(), address);
      assertEquals(samsa.bootstrapServers(), address);
    }

    @Test
    void hasASchemaRegistry(SamsaBroker samsa, @Value("${samsa.schema-registry-url}") String url) {
      assertEquals(samsa.schemaRegistryUrl(), url);
    }
  }

  @Nested
  @Order(3)
  @SpringJUnitConfig(Empty.class)
  @SamsaTest(topics = "orders")
  @TestMethodOrder(MethodOrderer.OrderAnnotation.class)
  class EqualAnnotation {
    @Test
    @Order(1)
    @DirtiesContext
    void sharesTheBrokerAndItsDataButNotTheFault(
        SamsaBroker samsa, @Value("${spring.kafka.bootstrap-servers}") String address) {
      assertSame(first, samsa);
      assertEquals(first.bootstrapServers(), address);
      samsa.produce("orders", "milk");
      assertEquals(2, samsa.records("orders").size());
    }

    @Test
    @Order(2)
    void dirtiesContextClosesTheBroker() {
      assertTrue(assertThrows(SamsaException.class, first::topics).getMessage().contains("exited with code 0"));
    }

    @Test
    @Order(3)
    void theNewContextHasAnEmptyBroker(SamsaBroker samsa) {
      assertEquals(0, samsa.records("orders").size());
    }
  }
}
