package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.*;

import dev.samsa.junit.SamsaBroker.Node;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

@SamsaTest(brokers = 3, topics = "orders", reset = SamsaTest.Reset.NEVER)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterTest {
  private static final Fault REJECT = Fault.error("POLICY_VIOLATION").clientId("samsa-embedded");

  @Test
  @Order(1)
  void brokersAreStoppedStartedAndIsolated(SamsaCluster cluster) {
    assertEquals(3, cluster.describeTopic("orders").partitions().get(0).replicas().size());
    cluster.produce("orders", "tea");
    int controller = cluster.activeController().nodeId();
    int other = controller % 3 + 1;
    assertFalse(cluster.stop(other).isRunning());
    assertTrue(cluster.start(other).isRunning());
    assertTrue(cluster.restart(other).isRunning());
    cluster.isolateFromAll(other);
    cluster.heal(other);
    cluster.isolate(controller);
    assertNotEquals(controller, cluster.activeController().nodeId());
    cluster.heal();
  }

  @Test
  @Order(2)
  void aFaultCanBeLimitedToOneBroker(SamsaCluster cluster) {
    cluster.inject(REJECT.api("ListGroups").nodeId(2));
    assertEquals(0L, cluster.request(1, "ListGroups", 4, Map.of()).get("errorCode"));
    assertEquals(44L, cluster.request(2, "ListGroups", 4, Map.of()).get("errorCode"));
    cluster.clearFaults(2);
    assertEquals(0L, cluster.request(2, "ListGroups", 4, Map.of()).get("errorCode"));
  }

  @Test
  @Order(3)
  void aTestCanEndWithFaultsAndWithoutAQuorum(SamsaCluster cluster) {
    cluster.inject(REJECT.api("Produce").optional());
    cluster.isolate(1);
    for (int nodeId = 1; nodeId <= 3; nodeId++) assertFalse(cluster.kill(nodeId).isRunning());
  }

  @Test
  @Order(4)
  void withoutResetsTheNextTestFindsTheDataButNoFailures(SamsaCluster cluster) {
    assertEquals(List.of(true, true, true), cluster.brokers().stream().map(Node::isRunning).toList());
    cluster.produce("orders", "milk");
    assertEquals(List.of("tea", "milk"), BrokerTest.values(cluster.waitForRecords("orders", 2)));
  }
}
