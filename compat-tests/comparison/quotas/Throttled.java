import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * ADDRESS WARMUP_SECONDS SECONDS: a producer, a consumer and an admin client with default settings and the client id `limited` work as fast
 * as the broker lets them. Prints what each did per second after the warm-up. The topics `out` and `in` must exist, and `in` must be full.
 */
public class Throttled {
    interface Work {
        void run(Map<String, Object> config, Rate rate) throws Exception;
    }

    static class Rate {
        final long fromNs, untilNs;
        long total;

        Rate(int warmupSeconds, int seconds) {
            fromNs = System.nanoTime() + warmupSeconds * 1_000_000_000L;
            untilNs = fromNs + seconds * 1_000_000_000L;
        }

        boolean goesOn() {
            return System.nanoTime() < untilNs;
        }

        synchronized void add(long amount) {
            long nowNs = System.nanoTime();
            if (nowNs >= fromNs && nowNs <= untilNs) total += amount;
        }

        synchronized double perSecond() {
            return total * 1e9 / (untilNs - fromNs);
        }
    }

    static void produce(Map<String, Object> config, Rate rate) {
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        while (rate.goesOn()) {
            producer.send(new ProducerRecord<>("out", new byte[5000]), (sent, failure) -> rate.add(failure == null ? 5000 : 0));
        }
        producer.close(Duration.ZERO);
    }

    static void consume(Map<String, Object> config, Rate rate) {
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(new TopicPartition("in", 0)));
            consumer.seekToBeginning(consumer.assignment());
            while (rate.goesOn()) for (var record : consumer.poll(Duration.ofMillis(100))) rate.add(record.serializedValueSize());
        }
    }

    static void createTopics(Map<String, Object> config, Rate rate) throws Exception {
        try (var admin = Admin.create(config)) {
            for (int i = 0; rate.goesOn(); i++) {
                admin.createTopics(List.of(new NewTopic("made-" + i, 1, (short) 1))).all().get();
                rate.add(1);
            }
        }
    }

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "client.id", "limited");
        Map<String, Work> works = Map.of("producer_byte_rate", Throttled::produce, "consumer_byte_rate", Throttled::consume,
            "controller_mutation_rate", Throttled::createTopics);
        var threads = Executors.newCachedThreadPool();
        List<Future<String>> lines = new ArrayList<>();
        works.forEach((quota, work) -> lines.add(threads.submit(() -> {
            var rate = new Rate(Integer.parseInt(args[1]), Integer.parseInt(args[2]));
            work.run(config, rate);
            return "rate " + quota + " " + rate.perSecond();
        })));
        for (var line : lines) System.out.println(line.get());
        threads.shutdown();
    }
}
