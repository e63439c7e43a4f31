package dev.samsa.junit;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * Begins and ends each Spring test. As an unordered listener, it runs inside the {@code @DirtiesContext} listeners,
 * so it always sees the context that the test uses. Registered in {@code spring.factories}.
 */
final class SpringTestListener implements TestExecutionListener {
  private static final String ATTRIBUTE = SamsaBroker.class.getName();

  static boolean isAutowired(ParameterContext parameter, ExtensionContext context) {
    return new SpringExtension().supportsParameter(parameter, context);
  }

  static SamsaBroker brokerOf(ExtensionContext context) {
    return SpringExtension.getApplicationContext(context).getBean(SpringCustomizerFactory.BEAN_NAME, SamsaBroker.class);
  }

  @Override
  public void beforeTestMethod(TestContext context) {
    var annotation = SpringCustomizerFactory.annotationOf(context.getTestClass());
    if (annotation == null) return;
    var broker = context.getApplicationContext().getBean(SpringCustomizerFactory.BEAN_NAME, SamsaBroker.class);
    context.setAttribute(ATTRIBUTE, broker);
    broker.beginTest(annotation.reset() == SamsaTest.Reset.EACH_TEST);
  }

  @Override
  public void afterTestMethod(TestContext context) {
    if (context.removeAttribute(ATTRIBUTE) instanceof SamsaBroker broker) broker.endTest(context.getTestException());
  }
}
