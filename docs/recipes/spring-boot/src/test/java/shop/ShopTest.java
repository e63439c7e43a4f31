package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

@SpringBootTest
class ShopTest {
  @Autowired KafkaTemplate<String, String> kafka;
  @Autowired Shop shop;

  /** Starts the single file, in memory and on free ports. It needs neither Docker nor Node, and exits with the JVM. */
  @DynamicPropertySource
  static void startSamsa(DynamicPropertyRegistry properties) throws IOException {
    var samsa = new ProcessBuilder("samsa", "start", "--test").redirectError(ProcessBuilder.Redirect.INHERIT).start();
    var ready = Pattern.compile("\"bootstrapServers\":\"(.+?)\"").matcher(samsa.inputReader().readLine());
    var address = ready.results().findFirst().orElseThrow().group(1);
    properties.add("spring.kafka.bootstrap-servers", () -> address);
  }

  @Test
  void anOrderReachesTheListener() throws Exception {
    kafka.send("orders", "tea").get();
    assertEquals("tea", shop.orders.poll(30, TimeUnit.SECONDS));
  }
}
