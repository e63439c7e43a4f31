package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

class VerificationTest {
  @Test
  void aFaultThatNeverFiredFailsItsOwnTestOnly() {
    var outcomes = new TreeMap<String, String>();
    var request = LauncherDiscoveryRequestBuilder.request()
        .selectors(selectClass(Sample.class))
        .configurationParameter("junit.jupiter.conditions.deactivate", "org.junit.*DisabledCondition")
        .build();
    LauncherFactory.create().execute(request, new TestExecutionListener() {
      @Override
      public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (test.isTest()) outcomes.put(test.getDisplayName().replaceAll("\\(.*", ""), result.getStatus().name());
      }
    });
    assertEquals(Map.of("typo", "FAILED", "optional", "SUCCESSFUL", "aborted", "ABORTED"), outcomes);
  }

  @Disabled("fails on purpose")
  @SamsaTest
  static class Sample {
    @Test
    void typo(SamsaBroker samsa) {
      samsa.inject(Fault.disconnect().clientId("biling"));
    }

    @Test
    void optional(SamsaBroker samsa) {
      samsa.inject(Fault.disconnect().optional());
    }

    @Test
    void aborted(SamsaBroker samsa) {
      samsa.inject(Fault.disconnect());
      abort();
    }
  }
}
