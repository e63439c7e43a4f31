package shop;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;

import dev.samsa.junit.SamsaCluster;
import dev.samsa.junit.SamsaTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest
@SamsaTest(brokers = 3, topics = {"orders", "invoices"}, partitions = 1)
class ListenerFailoverTest {
  @Autowired SamsaCluster cluster;

  @Test
  void theListenerFollowsTheLeader(@Autowired Shop shop) throws Exception {
    cluster.produce("orders", "tea");
    assertEquals("tea", shop.orders.poll(60, SECONDS));
    cluster.waitForConsumerGroup("shop");
    cluster.kill(cluster.leaderOf("orders", 0).nodeId());
    cluster.produce("orders", "milk");
    assertEquals("milk", shop.orders.poll(60, SECONDS));
  }

  @Test
  void parametersWorkWithAndWithoutAutowired(SamsaCluster plain, @Autowired SamsaCluster autowired) {
    assertSame(cluster, plain);
    assertSame(cluster, autowired);
  }
}
