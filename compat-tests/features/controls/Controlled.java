import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java side of controls.test.ts, which describes the commands. */
public class Controlled extends Thread implements ConsumerRebalanceListener {
  static final Map<String, Map<String, Object>> PROTOCOLS = Map.of(
      "eager", Map.of("heartbeat.interval.ms", 300),
      "cooperative",
      Map.of("heartbeat.interval.ms", 300, "partition.assignment.strategy", CooperativeStickyAssignor.class.getName()),
      "consumer", Map.of("group.protocol", "consumer"));
  static final Map<String, Controlled> consumers = new HashMap<>();
  static KafkaProducer<String, String> producer;

  final List<String> events = new CopyOnWriteArrayList<>();
  final Map<String, Object> config = new HashMap<>();
  final String topic;
  volatile boolean isClosed;

  public static void main(String[] args) throws Exception {
    Commands.serve(words -> {
      switch (words[0]) {
        case "consume" -> consumers.put(words[2], new Controlled(words[1], words[2], words[3], words[4], words[5]));
        case "events" -> {
          return String.join(" ", consumers.get(words[1]).events);
        }
        case "close" -> consumers.get(words[1]).close();
        case "begin" -> begin(words[1], words[2], words[3]);
        case "commit" -> {
          try (var fenced = producer) {
            fenced.commitTransaction();
          }
        }
        default -> throw new IllegalArgumentException(words[0]);
      }
      return "";
    });
  }

  static void begin(String servers, String transactionalId, String topic) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "transactional.id", transactionalId);
    producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    producer.beginTransaction();
    producer.send(new ProducerRecord<>(topic, 0, null, "uncommitted")).get();
  }

  Controlled(String servers, String name, String group, String topic, String protocol) {
    this.topic = topic;
    config.putAll(Map.of("bootstrap.servers", servers, "client.id", name, "group.id", group));
    config.putAll(Map.of("auto.offset.reset", "earliest", "isolation.level", "read_committed"));
    config.putAll(PROTOCOLS.get(protocol));
    start();
  }

  @Override
  public void run() {
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic), this);
      while (!isClosed) for (var each : consumer.poll(Duration.ofMillis(100))) events.add("record:" + each.value());
    }
  }

  void close() throws InterruptedException {
    isClosed = true;
    join();
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    report("assigned", partitions);
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    report("revoked", partitions);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    report("lost", partitions);
  }

  void report(String kind, Collection<TopicPartition> partitions) {
    for (var each : partitions) events.add(kind + ":" + each.partition());
  }
}
