package dev.samsa.junit;

import java.util.ArrayList;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.context.ApplicationContext;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.kafka.listener.MessageListenerContainer;

/**
 * Restarts an application's Kafka clients around a reset. The reset would otherwise wait for each consumer's next
 * heartbeat, and a producer would keep its old sequence numbers.
 */
final class SpringClients {
  private SpringClients() {}

  static void restartOnReset(SamsaBroker broker, ApplicationContext context) {
    var inner = broker.aroundReset;
    broker.aroundReset = reset -> {
      if (context.containsBean("defaultKafkaStreamsBuilder")) {
        throw new SamsaException("cannot reset the broker of a Kafka Streams application, whose local state would "
            + "be stale. Use @DirtiesContext to get a new broker");
      }
      // Clients cannot close while faults hold their requests.
      broker.recover();
      var running = containers(context).stream().distinct().filter(MessageListenerContainer::isRunning).toList();
      CompletableFuture.allOf(running.stream().map(SpringClients::stop).toArray(CompletableFuture[]::new)).join();
      try {
        beans(context, ProducerFactory.class).forEach(ProducerFactory::reset);
        beans(context, KafkaTemplate.class).forEach(template -> template.getProducerFactory().reset());
        inner.accept(reset);
        beans(context, KafkaAdmin.class).forEach(KafkaAdmin::initialize);
      } finally {
        running.forEach(MessageListenerContainer::start);
      }
    };
  }

  static Collection<MessageListenerContainer> containers(ApplicationContext context) {
    var containers = new ArrayList<>(beans(context, MessageListenerContainer.class));
    for (var registry : beans(context, KafkaListenerEndpointRegistry.class)) {
      containers.addAll(registry.getListenerContainers());
    }
    return containers;
  }

  private static CompletableFuture<Void> stop(MessageListenerContainer container) {
    var stopped = new CompletableFuture<Void>();
    container.stop(() -> stopped.complete(null));
    return stopped.orTimeout(1, TimeUnit.MINUTES);
  }

  static <T> Collection<T> beans(ApplicationContext context, Class<T> type) {
    return context.getBeansOfType(type, false, false).values();
  }
}
