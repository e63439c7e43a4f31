package dev.samsa.junit;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.stream.Stream;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.kafka.config.StreamsBuilderFactoryBean;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;

/**
 * Gives an application's client factories the short timers that they do not set themselves. This happens just before
 * the listeners start, when their configs are complete, whether they come from properties or from code.
 */
final class SpringTimers implements SmartLifecycle {
  private static final String GROUP_PROTOCOL = "group.protocol";

  private final SamsaBroker broker;
  private final ConfigurableApplicationContext context;
  private volatile boolean isRunning;

  private SpringTimers(SamsaBroker broker, ConfigurableApplicationContext context) {
    this.broker = broker;
    this.context = context;
  }

  static void register(SamsaBroker broker, ConfigurableApplicationContext context) {
    context.getBeanFactory().registerSingleton("samsaTimers", new SpringTimers(broker, context));
  }

  @Override
  public void start() {
    isRunning = true;
    if (!context.getEnvironment().getProperty("samsa.short-timers", Boolean.class, true)) return;

    for (DefaultKafkaProducerFactory<?, ?> factory : SpringClients.beans(context, DefaultKafkaProducerFactory.class)) {
      factory.updateConfigs(missing("producer", factory.getConfigurationProperties(), null));
    }
    for (DefaultKafkaConsumerFactory<?, ?> factory : SpringClients.beans(context, DefaultKafkaConsumerFactory.class)) {
      var own = factory.getConfigurationProperties();
      factory.updateConfigs(missing("consumer", own, newerProtocol(own)));
    }
    if (SamsaExtension.isPresent("org.apache.kafka.streams.KafkaStreams")) shortenStreamsTimers();
  }

  private void shortenStreamsTimers() {
    for (var factory : SpringClients.beans(context, StreamsBuilderFactoryBean.class)) {
      var own = factory.getStreamsConfiguration();
      if (own == null) continue;
      own.putAll(missing("streams", own, own.get(GROUP_PROTOCOL)));
      factory.setStreamsConfiguration(own);
    }
  }

  /** A listener can override its factory's protocol, and would then refuse the factory's heartbeat interval. */
  private Object newerProtocol(Map<String, Object> factoryConfig) {
    Stream<Properties> ofListeners = SpringClients.containers(context).stream()
        .map(container -> container.getContainerProperties().getKafkaConsumerProperties());
    return Stream.concat(Stream.<Map<?, ?>>of(factoryConfig), ofListeners)
        .map(config -> config.get(GROUP_PROTOCOL))
        .filter(Objects::nonNull)
        .filter(protocol -> !protocol.toString().equalsIgnoreCase("classic"))
        .findAny()
        .orElse(null);
  }

  private Map<String, Object> missing(String role, Map<?, ?> own, Object groupProtocol) {
    var timers = new HashMap<>(broker.clientConfig(role, groupProtocol));
    timers.keySet().removeIf(name -> !name.endsWith(".ms") || own.containsKey(name));
    return timers;
  }

  @Override
  public void stop() {
    isRunning = false;
  }

  @Override
  public boolean isRunning() {
    return isRunning;
  }

  @Override
  public int getPhase() {
    return Integer.MIN_VALUE;
  }
}
