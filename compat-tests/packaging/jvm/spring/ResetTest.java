package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.Fault;
import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import org.apache.kafka.clients.admin.NewTopic;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.RepeatedTest;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;

@SpringBootTest
@SamsaTest(topics = "orders", partitions = 1, reset = SamsaTest.Reset.EACH_TEST)
class ResetTest {
  @RepeatedTest(3)
  void eachOrderIsInvoicedOnce(SamsaBroker samsa) {
    samsa.produce("orders", "tea");
    samsa.waitForConsumerGroup("shop");
    assertEquals(1, samsa.waitForRecords("invoices", 1).size());
  }

  @AfterEach
  void topicBeansExistAndFaultsDoNotOutliveTheTest(SamsaBroker samsa) {
    assertEquals(5, samsa.describeTopic("invoices").partitions().size());
    samsa.inject(Fault.blackHole().optional());
  }

  @TestConfiguration
  static class Topics {
    @Bean
    NewTopic invoices() {
      return new NewTopic("invoices", 5, (short) 1);
    }
  }
}
