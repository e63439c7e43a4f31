package shop;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaBroker;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/** Follows the advice for versions of Spring Boot that {@code @SamsaTest} does not support. */
@SpringBootTest
class OldBootTest {
  static final SamsaBroker samsa = SamsaBroker.builder().topics("orders").start();

  @DynamicPropertySource
  static void kafka(DynamicPropertyRegistry properties) {
    properties.add("spring.kafka.bootstrap-servers", samsa::bootstrapServers);
  }

  @Test
  void anOrderReachesTheListener(@Autowired Shop shop) throws Exception {
    samsa.produce("orders", "tea");
    assertEquals("tea", shop.orders.poll(60, SECONDS));
  }
}
