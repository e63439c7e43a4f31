package billing;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest
@SamsaTest(topics = {"orders", "invoices"})
class BillingTest {
  /** This test passes despite the bug, because nothing crashes. */
  @Test
  void anOrderIsInvoiced(SamsaBroker samsa) {
    samsa.produce("orders", "ada", "tea");

    assertEquals("invoice for tea", samsa.waitForRecord("invoices").value());
    samsa.assertNoFindings();
  }
}
