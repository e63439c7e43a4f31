import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers;

/**
 * {@code Applications SERVERS STATE_DIRECTORY}: reads {@code orders} in each kind of group, and prints {@code GROUP VALUE}
 * for each record. Kafka Streams prints the count of the key instead.
 */
public class Applications {
  static final Duration POLL = Duration.ofMillis(100);

  public static void main(String[] args) {
    Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
      failure.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    new Thread(() -> consume(args[0])).start();
    new Thread(() -> share(args[0])).start();
    for (var protocol : List.of("classic", "streams")) count(args[0], args[1], protocol);
  }

  static void consume(String servers) {
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", "consumer", "group.protocol", "consumer");
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("orders"));
    while (true) for (var order : consumer.poll(POLL)) System.out.println("consumer " + order.value());
  }

  static void share(String servers) {
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", "share");
    var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("orders"));
    while (true) for (var order : consumer.poll(POLL)) System.out.println("share " + order.value());
  }

  static void count(String servers, String stateDirectory, String protocol) {
    var settings = new Properties();
    settings.put("bootstrap.servers", servers);
    settings.put("application.id", protocol);
    settings.put("group.protocol", protocol);
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    settings.put("dsl.store.suppliers.class", InMemoryDslStoreSuppliers.class);
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("state.dir", stateDirectory);
    var builder = new StreamsBuilder();
    builder.<String, String>stream("orders")
        .groupBy((key, value) -> "all")
        .count()
        .toStream()
        .foreach((key, count) -> System.out.println(protocol + " " + count));
    var streams = new KafkaStreams(builder.build(), settings);
    streams.setStateListener((next, previous) -> {
      if (next == KafkaStreams.State.PENDING_ERROR) Runtime.getRuntime().halt(1);
    });
    streams.start();
  }
}
