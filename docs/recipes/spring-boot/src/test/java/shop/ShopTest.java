package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaTest;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;

@SpringBootTest
@SamsaTest(topics = "orders", partitions = 1)
class ShopTest {
  @Autowired KafkaTemplate<String, String> kafka;
  @Autowired Shop shop;

  @Test
  void anOrderReachesTheListener() throws Exception {
    kafka.send("orders", "tea").get();
    assertEquals("tea", shop.orders.poll(60, TimeUnit.SECONDS));
  }
}
