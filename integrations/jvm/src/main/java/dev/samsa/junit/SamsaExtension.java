package dev.samsa.junit;

import java.util.Optional;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Implements {@link SamsaTest} with one broker per annotated class. In a Spring test the application context owns the
 * broker, and this class only resolves parameters. It must load without Spring on the classpath.
 */
final class SamsaExtension implements BeforeEachCallback, AfterEachCallback, ParameterResolver {
  private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(SamsaExtension.class);
  private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";

  @Override
  public void beforeEach(ExtensionContext context) {
    if (usesSpring(context)) return;
    var broker = brokerOf(context);
    context.getStore(NAMESPACE).put(context.getUniqueId(), (Runnable) broker::endTest);
    broker.beginTest(annotationOf(ownerOf(context)).orElseThrow().reset() != SamsaTest.Reset.NEVER);
  }

  @Override
  public void afterEach(ExtensionContext context) {
    var endTest = context.getStore(NAMESPACE).remove(context.getUniqueId(), Runnable.class);
    if (endTest != null) endTest.run();
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    if (!SamsaBroker.class.isAssignableFrom(parameter.getParameter().getType())) return false;
    // JUnit rejects a parameter that two extensions support.
    return !usesSpring(context) || !SpringTestListener.isAutowired(parameter, context);
  }

  @Override
  public SamsaBroker resolveParameter(ParameterContext parameter, ExtensionContext context) {
    var broker = usesSpring(context) ? SpringTestListener.brokerOf(context) : brokerOf(context);
    if (parameter.getParameter().getType().isInstance(broker)) return broker;
    throw new ParameterResolutionException("a SamsaCluster parameter needs a cluster: use @SamsaTest(brokers = 3)");
  }

  private static SamsaBroker brokerOf(ExtensionContext context) {
    var owner = ownerOf(context);
    var annotation = annotationOf(owner).orElseThrow();
    return owner.getStore(NAMESPACE)
        .getOrComputeIfAbsent(
            owner.getUniqueId(),
            id -> new Running(SamsaBroker.builder().start(annotation, UnaryOperator.identity())),
            Running.class)
        .broker();
  }

  /** The innermost annotated class, so that {@code @Nested} classes share the broker of their enclosing class. */
  private static ExtensionContext ownerOf(ExtensionContext context) {
    return annotationOf(context).isPresent() ? context : ownerOf(context.getParent().orElseThrow());
  }

  private static Optional<SamsaTest> annotationOf(ExtensionContext context) {
    return AnnotationSupport.findAnnotation(context.getElement(), SamsaTest.class);
  }

  private static boolean usesSpring(ExtensionContext context) {
    for (var annotation : AnnotationSupport.findRepeatableAnnotations(context.getTestClass(), ExtendWith.class)) {
      for (var extension : annotation.value()) if (extension.getName().equals(SPRING_EXTENSION)) return true;
    }
    return context.getParent().filter(SamsaExtension::usesSpring).isPresent();
  }

  /** JUnit closes it after the class: as a {@code CloseableResource} before 5.13, and as an AutoCloseable since. */
  private record Running(SamsaBroker broker) implements ExtensionContext.Store.CloseableResource, AutoCloseable {
    @Override
    public void close() {
      broker.close();
    }
  }
}
