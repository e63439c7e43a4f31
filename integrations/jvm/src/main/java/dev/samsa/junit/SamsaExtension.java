package dev.samsa.junit;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Implements {@link SamsaTest} with one broker per annotated class. In a Spring test the application context owns the
 * broker, and this class only resolves parameters. It must load without Spring on the classpath.
 */
final class SamsaExtension implements
    TestInstancePreConstructCallback, BeforeAllCallback, BeforeEachCallback, AfterEachCallback, ParameterResolver {
  private static final String EMBEDDED_KAFKA_BROKER = "org.springframework.kafka.test.EmbeddedKafkaBroker";
  /** Whether spring-kafka-test is on the classpath, in which case tests expect {@code @EmbeddedKafka}'s behaviour. */
  static final boolean HAS_EMBEDDED_KAFKA = isPresent(EMBEDDED_KAFKA_BROKER);
  private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(SamsaExtension.class);
  private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";

  /** Field initializers may call {@code EmbeddedKafkaCondition.getBroker()}, with PER_CLASS before {@code beforeAll}. */
  @Override
  public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
    beforeAll(context);
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    if (!usesSpring(context)) runningOf(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    if (usesSpring(context)) return;
    var broker = runningOf(context).broker();
    context.getStore(NAMESPACE).put(context.getUniqueId(), broker);
    var reset = annotationOf(ownerOf(context)).orElseThrow().reset();
    broker.beginTest(reset == SamsaTest.Reset.DEFAULT ? !HAS_EMBEDDED_KAFKA : reset == SamsaTest.Reset.EACH_TEST);
  }

  @Override
  public void afterEach(ExtensionContext context) {
    var broker = context.getStore(NAMESPACE).remove(context.getUniqueId(), SamsaBroker.class);
    if (broker != null) broker.endTest(context.getExecutionException().orElse(null));
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    if (isEmbeddedKafka(parameter)) return !usesSpring(context);
    if (!SamsaBroker.class.isAssignableFrom(parameter.getParameter().getType())) return false;
    // JUnit rejects a parameter that two extensions support.
    return !usesSpring(context) || !SpringTestListener.isAutowired(parameter, context);
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    if (isEmbeddedKafka(parameter)) return runningOf(context).embeddedKafka();
    var broker = usesSpring(context) ? SpringTestListener.brokerOf(context) : runningOf(context).broker();
    if (parameter.getParameter().getType().isInstance(broker)) return broker;
    throw new ParameterResolutionException("a SamsaCluster parameter needs a cluster: use @SamsaTest(brokers = 3)");
  }

  static boolean isPresent(String className) {
    return SamsaExtension.class.getClassLoader().getResource(className.replace('.', '/') + ".class") != null;
  }

  private static boolean isEmbeddedKafka(ParameterContext parameter) {
    return parameter.getParameter().getType().getName().equals(EMBEDDED_KAFKA_BROKER);
  }

  private static Running runningOf(ExtensionContext context) {
    var owner = ownerOf(context);
    var annotation = annotationOf(owner).orElseThrow();
    return owner.getStore(NAMESPACE).getOrComputeIfAbsent(owner.getUniqueId(), id -> start(annotation), Running.class);
  }

  private static Running start(SamsaTest annotation) {
    var builder = HAS_EMBEDDED_KAFKA ? SamsaBroker.builder().likeEmbeddedKafka() : SamsaBroker.builder();
    var broker = builder.start(annotation, UnaryOperator.identity());
    var undo = new ArrayList<Runnable>();
    var embeddedKafka =
        HAS_EMBEDDED_KAFKA ? SpringEmbeddedKafka.publish(broker, annotation.bootstrapServersProperty(), undo) : null;
    return new Running(broker, embeddedKafka, undo);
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
  private record Running(SamsaBroker broker, Object embeddedKafka, List<Runnable> undo)
      implements ExtensionContext.Store.CloseableResource, AutoCloseable {
    @Override
    public void close() {
      undo.forEach(Runnable::run);
      broker.close();
    }
  }
}
