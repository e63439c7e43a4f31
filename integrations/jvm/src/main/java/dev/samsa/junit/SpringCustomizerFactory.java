package dev.samsa.junit;

import java.util.HashMap;
import java.util.List;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Gives each application context of a {@link SamsaTest} its own broker. Registered in {@code spring.factories}. */
final class SpringCustomizerFactory implements ContextCustomizerFactory {
  static final String BEAN_NAME = "samsa";

  static SamsaTest annotationOf(Class<?> testClass) {
    return TestContextAnnotationUtils.findMergedAnnotation(testClass, SamsaTest.class);
  }

  @Override
  public ContextCustomizer createContextCustomizer(
      Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    var annotation = annotationOf(testClass);
    return annotation == null ? null : new Customizer(annotation);
  }

  /** Part of the context cache key, so classes with equal annotations share a context and its broker. */
  private record Customizer(SamsaTest annotation) implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      // In a @ContextHierarchy, the topmost context owns the broker.
      var parent = context.getParent();
      var broker = parent != null && parent.containsBean(BEAN_NAME)
          ? parent.getBean(BEAN_NAME, SamsaBroker.class)
          : start(context);
      var properties = new HashMap<String, Object>();
      properties.put(annotation.bootstrapServersProperty(), broker.bootstrapServers());
      properties.put("spring.embedded.kafka.brokers", broker.bootstrapServers());
      properties.put("samsa.schema-registry-url", broker.schemaRegistryUrl());
      // Unlike system properties, these cannot leak into other cached contexts.
      context.getEnvironment().getPropertySources().addFirst(new MapPropertySource(BEAN_NAME, properties));
      if (SamsaExtension.isPresent("org.springframework.kafka.core.KafkaAdmin")) {
        SpringClients.restartOnReset(broker, context);
        SpringTimers.register(broker, context);
      }
    }

    private SamsaBroker start(ConfigurableApplicationContext context) {
      var broker = SamsaBroker.builder()
          .likeEmbeddedKafka()
          .start(annotation, context.getEnvironment()::resolvePlaceholders);
      var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
      beans.registerSingleton(BEAN_NAME, broker);
      // Beans are destroyed in reverse order, so the broker outlives all of the application's clients.
      beans.registerDisposableBean(BEAN_NAME, broker::close);
      if (SamsaExtension.HAS_EMBEDDED_KAFKA) SpringEmbeddedKafka.register(broker, beans);
      return broker;
    }
  }
}
