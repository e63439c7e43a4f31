package dev.samsa.junit;

import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/** The {@code EmbeddedKafkaBroker} bean, for tests that autowire it or pass it to {@code KafkaTestUtils}. */
final class SpringEmbeddedKafka implements EmbeddedKafkaBroker {
  private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofMinutes(1);

  private final SamsaBroker broker;
  /** As in Spring's implementation, only declared and added topics, not those that the application creates. */
  private final Set<String> knownTopics = ConcurrentHashMap.newKeySet();

  private SpringEmbeddedKafka(SamsaBroker broker) {
    this.broker = broker;
    knownTopics.addAll(broker.declaredTopics);
  }

  static void register(SamsaBroker broker, SingletonBeanRegistry beans) {
    beans.registerSingleton(BEAN_NAME, new SpringEmbeddedKafka(broker));
  }

  @Override
  public String getBrokersAsString() {
    return broker.bootstrapServers();
  }

  @Override
  public int getPartitionsPerTopic() {
    return broker.partitions;
  }

  @Override
  public Set<String> getTopics() {
    return Set.copyOf(knownTopics);
  }

  @Override
  public void addTopics(String... topics) {
    addTopics(withDefaults(topics));
  }

  @Override
  public void addTopics(NewTopic... topics) {
    for (var topic : topics) {
      if (topic.replicasAssignments() != null) {
        throw new UnsupportedOperationException("use an Admin client to assign the replicas of " + topic.name());
      }
      knownTopics.add(topic.name());
      var configs = Objects.requireNonNullElse(topic.configs(), Map.<String, String>of());
      broker.createTopic(topic.name(), topic.numPartitions(), topic.replicationFactor(), configs);
    }
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(String... topics) {
    return addTopicsWithResults(withDefaults(topics));
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(NewTopic... topics) {
    var results = new LinkedHashMap<String, Exception>();
    for (var topic : topics) {
      try {
        addTopics(topic);
        results.put(topic.name(), null);
      } catch (SamsaException e) {
        results.put(topic.name(), e);
      }
    }
    return results;
  }

  private NewTopic[] withDefaults(String... names) {
    return Arrays.stream(names).map(name -> new NewTopic(name, broker.partitions, (short) -1)).toArray(NewTopic[]::new);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... topics) {
    var missing = Arrays.stream(topics).filter(Predicate.not(broker.topics()::contains)).toList();
    if (!missing.isEmpty()) throw new IllegalStateException("the topics " + missing + " do not exist");
    consumer.subscribe(List.of(topics));
    long deadline = System.nanoTime() + ASSIGNMENT_TIMEOUT.toNanos();
    do {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException("no partitions were assigned to the consumer");
      }
      consumer.poll(Duration.ofMillis(20));
    } while (consumer.assignment().isEmpty());
    if (seekToEnd) consumer.seekToEnd(consumer.assignment());
    else consumer.seekToBeginning(consumer.assignment());
    // Seeks are lazy until the position is queried.
    consumer.assignment().forEach(consumer::position);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... topics) {
    consumeFromEmbeddedTopics(consumer, false, topics);
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String topic) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, topic);
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String topic) {
    consumeFromEmbeddedTopics(consumer, false, topic);
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, getTopics().toArray(String[]::new));
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
    consumeFromAllEmbeddedTopics(consumer, false);
  }

  @Override
  public EmbeddedKafkaBroker adminTimeout(int seconds) {
    return this;
  }

  @Override
  public EmbeddedKafkaBroker kafkaPorts(int... ports) {
    throw alreadyStarted();
  }

  @Override
  public EmbeddedKafkaBroker brokerProperties(Map<String, String> properties) {
    throw alreadyStarted();
  }

  @Override
  public EmbeddedKafkaBroker brokerListProperty(String property) {
    throw alreadyStarted();
  }

  private static IllegalStateException alreadyStarted() {
    return new IllegalStateException("the broker has already started; configure it with the attributes of @SamsaTest");
  }
}
