import static java.util.Map.entry;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The Java program of clients/clients.ts. */
public final class Client {
    final String address;

    Client(String address) {
        this.address = address;
    }

    public static void main(String[] args) throws Exception {
        Client client = new Client(args[1]);
        Map<String, Callable<Void>> scenarios = new Scenarios(client).all();
        Commands.serve(words -> String.valueOf(switch (words[0]) {
            case "list" -> String.join("\t", scenarios.keySet());
            case "run" -> scenarios.get(String.join(" ", List.of(words).subList(1, words.length))).call();
            case "produce" -> client.produce(words[1]);
            case "consume" -> client.consume(words[1]);
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }));
    }

    Admin admin() {
        return Admin.create(Map.of("bootstrap.servers", address, "client.id", "compat-java-admin"));
    }

    KafkaProducer<byte[], byte[]> producer(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", address, "client.id", "compat-java"));
        all.putAll(settings);
        return new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
    }

    KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(Map.ofEntries(
            entry("bootstrap.servers", address), entry("client.id", "compat-java"),
            entry("auto.offset.reset", "earliest"), entry("heartbeat.interval.ms", 500),
            entry("enable.auto.commit", false), entry("group.protocol", "classic")));
        all.putAll(settings);
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    private Void produce(String topic) throws Exception {
        String codec = topic.substring(topic.lastIndexOf('.') + 1);
        try (Admin admin = admin()) {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
        }
        try (KafkaProducer<byte[], byte[]> producer = producer(Map.of("compression.type", codec, "linger.ms", 50))) {
            for (int offset = 0; offset < Records.COUNT; offset++) producer.send(Records.at(topic, offset));
            producer.flush();
        }
        return null;
    }

    private Void consume(String topic) {
        TopicPartition partition = new TopicPartition(topic, 0);
        try (KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("fetch.max.wait.ms", 20))) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            for (long next = 0; next < Records.COUNT; ) {
                for (ConsumerRecord<byte[], byte[]> read : consumer.poll(Duration.ofSeconds(5))) {
                    Records.check(read.offset() == next, topic + ": offset " + read.offset() + ", not " + next);
                    Records.verify(read);
                    next++;
                }
            }
            Records.check(consumer.endOffsets(List.of(partition)).get(partition) == Records.COUNT, topic + ": end offset");
        }
        return null;
    }
}
