import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** A Kafka Streams application with exactly-once that counts the orders of each product, through a repartition topic. */
public class Sales {
  public static void main(String[] args) {
    var env = System.getenv();
    var settings = new Properties();
    settings.put("bootstrap.servers", env.get("KAFKA_BOOTSTRAP_SERVERS"));
    settings.put("application.id", "sales");
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    settings.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
    settings.put("state.dir", Path.of(env.get("DATABASE"), env.get("CHAOS_INSTANCE")).toString());
    if (env.containsKey("GROUP_PROTOCOL")) settings.put("group.protocol", env.get("GROUP_PROTOCOL"));
    var builder = new StreamsBuilder();
    builder.<String, String>stream("orders")
        .groupBy((id, product) -> product)
        .count()
        .toStream()
        .mapValues(count -> count + " sold")
        .to("invoices");
    var streams = new KafkaStreams(builder.build(), settings);
    streams.setStateListener((next, previous) -> {
      if (next == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
    });
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
