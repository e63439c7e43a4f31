package shop;

import dev.samsa.junit.SamsaTest;
import org.junit.jupiter.api.Test;

/** Waits to be killed. It also shows a plain JUnit test with Spring on the classpath. */
@SamsaTest
class Hanging {
  @Test
  void hangs() throws Exception {
    var fork = ProcessHandle.current();
    var broker = fork.children().filter(Hanging::isSamsa).findAny().orElseThrow();
    System.out.println("fork " + fork.pid() + " broker " + broker.pid());
    Thread.sleep(180_000);
  }

  private static boolean isSamsa(ProcessHandle process) {
    return process.info().commandLine().orElse("").contains("start --test");
  }
}
