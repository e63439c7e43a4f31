package dev.samsa.junit;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.common.KafkaException;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;

/**
 * The {@code EmbeddedKafkaBroker} of tests that were written for {@code @EmbeddedKafka}. Its results and exceptions are
 * those of Spring's {@code EmbeddedKafkaKraftBroker}.
 */
final class SpringEmbeddedKafka implements EmbeddedKafkaBroker {
  private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofMinutes(1);

  private final SamsaBroker broker;
  /** The declared and added topics. Topics created by the application are not included. */
  private final Set<String> knownTopics = ConcurrentHashMap.newKeySet();
  private volatile int adminTimeoutSeconds = DEFAULT_ADMIN_TIMEOUT;

  private SpringEmbeddedKafka(SamsaBroker broker) {
    this.broker = broker;
    knownTopics.addAll(broker.declaredTopics);
    broker.aroundReset = reset -> {
      knownTopics.retainAll(broker.declaredTopics);
      reset.run();
    };
  }

  static void register(SamsaBroker broker, SingletonBeanRegistry beans) {
    beans.registerSingleton(BEAN_NAME, new SpringEmbeddedKafka(broker));
  }

  /**
   * Makes a broker available to a test without an application context: through
   * {@code EmbeddedKafkaCondition.getBroker()} on this thread, and in system properties.
   *
   * @param undo receives the steps that reverse this
   * @return the {@code EmbeddedKafkaBroker}
   */
  static Object publish(SamsaBroker broker, String bootstrapServersProperty, List<Runnable> undo) {
    var embedded = new SpringEmbeddedKafka(broker);
    var current = brokerOfThread();
    var enclosing = current.get();
    current.set(embedded);
    undo.add(() -> current.set(enclosing));
    var address = broker.bootstrapServers();
    for (var name : new HashSet<>(List.of(bootstrapServersProperty, SPRING_EMBEDDED_KAFKA_BROKERS))) {
      if (name.isBlank()) continue;
      var previous = System.setProperty(name, address);
      // A class that runs in parallel may have replaced the value.
      undo.add(() -> System.getProperties().compute(name, (key, value) -> address.equals(value) ? previous : value));
    }
    return embedded;
  }

  /** Spring has a static getter for this variable, but no setter. */
  @SuppressWarnings("unchecked")
  private static ThreadLocal<EmbeddedKafkaBroker> brokerOfThread() {
    try {
      var field = EmbeddedKafkaCondition.class.getDeclaredField("BROKERS");
      field.setAccessible(true);
      return (ThreadLocal<EmbeddedKafkaBroker>) field.get(null);
    } catch (ReflectiveOperationException | RuntimeException e) {
      System.err.println("Samsa cannot set EmbeddedKafkaCondition.getBroker() in this version of spring-kafka-test. "
          + "Declare an EmbeddedKafkaBroker parameter instead: " + e);
      return new ThreadLocal<>();
    }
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
    return new HashSet<>(knownTopics);
  }

  @Override
  public void destroy() {
    broker.close();
  }

  @Override
  public void addTopics(String... topics) {
    throwFirst(create(withDefaults(topics)));
    knownTopics.addAll(List.of(topics));
  }

  @Override
  public void addTopics(NewTopic... topics) {
    throwFirst(addTopicsWithResults(topics));
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(String... topics) {
    knownTopics.addAll(List.of(topics));
    return create(withDefaults(topics));
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(NewTopic... topics) {
    int brokers = broker.brokers().size();
    for (var topic : topics) {
      if (!knownTopics.add(topic.name())) throw new IllegalArgumentException("topic already exists: " + topic);
      if (topic.replicationFactor() > brokers) {
        throw new IllegalArgumentException(
            "Embedded kafka does not support the requested replication factor: " + topic);
      }
    }
    return create(List.of(topics));
  }

  private List<NewTopic> withDefaults(String... names) {
    return Arrays.stream(names).distinct().map(name -> new NewTopic(name, broker.partitions, (short) -1)).toList();
  }

  /** Returns the failure of each topic, or null. Kafka's client is used because tests inspect its exceptions. */
  private Map<String, Exception> create(List<NewTopic> topics) {
    var results = new HashMap<String, Exception>();
    Map<String, Object> config = Map.of("bootstrap.servers", getBrokersAsString(), "client.id", "samsa-embedded");
    try (var admin = Admin.create(config)) {
      admin.createTopics(topics).values().forEach((name, created) -> {
        try {
          created.get(adminTimeoutSeconds, TimeUnit.SECONDS);
          results.put(name, null);
        } catch (InterruptedException | ExecutionException | TimeoutException e) {
          if (e instanceof InterruptedException) Thread.currentThread().interrupt();
          results.put(name, e);
        }
      });
    }
    return results;
  }

  private static void throwFirst(Map<String, Exception> results) {
    for (var failure : results.values()) if (failure != null) throw new KafkaException(failure);
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... topics) {
    var missing = Arrays.stream(topics).filter(Predicate.not(knownTopics::contains)).toList();
    if (!missing.isEmpty()) {
      throw new IllegalStateException("topic(s):'" + missing + "' are not in embedded topic list");
    }
    consumer.subscribe(List.of(topics));
    long deadline = System.nanoTime() + ASSIGNMENT_TIMEOUT.toNanos();
    do {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException("Failed to be assigned partitions from the embedded topics");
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
    adminTimeoutSeconds = seconds;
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
