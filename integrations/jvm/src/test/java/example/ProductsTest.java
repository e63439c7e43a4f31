package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.samsa.junit.SamsaBroker;
import dev.samsa.junit.SamsaTest;
import org.junit.jupiter.api.RepeatedTest;

@SamsaTest(init = "shop.yaml")
class ProductsTest {
  @RepeatedTest(2)
  void eachTestStartsWithTheDeclaredState(SamsaBroker samsa) {
    assertEquals("tea", samsa.records("products").get(0).key());
    samsa.produce("products", "milk", "2");
    assertEquals(2, samsa.records("products").size());
  }
}
