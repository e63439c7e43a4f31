import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Arrays;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs the JUnit tests of the given packages without the startup time of Maven, and prints a line for each. */
public class RunTests implements TestExecutionListener {
  public static void main(String[] packages) {
    var selectors = Arrays.stream(packages).map(DiscoverySelectors::selectPackage).toList();
    var request = LauncherDiscoveryRequestBuilder.request().selectors(selectors);
    var excluded = System.getProperty("excludedGroups");
    if (excluded != null) request.filters(TagFilter.excludeTags(excluded));
    LauncherFactory.create().execute(request.build(), new RunTests());
    boolean leaked = ProcessHandle.current().children().findAny().isPresent();
    System.out.println((leaked ? "not ok" : "ok") + " each broker is closed after its test class");
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    result.getThrowable().ifPresentOrElse(failure -> {
      var trace = new StringWriter();
      failure.printStackTrace(new PrintWriter(trace));
      var lines = trace.toString().lines().filter(line -> !line.matches("\\s*at (org.junit|java.base).*")).toList();
      System.out.println("not ok " + test.getLegacyReportingName() + ": " + String.join(" | ", lines));
    }, () -> {
      if (test.isTest()) System.out.println("ok " + test.getLegacyReportingName());
    });
  }
}
