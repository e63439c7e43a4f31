import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * ADDRESS INPUT OUTPUT: writes what WordCount reads, and reads what it writes. A line on stdin is a command, and one line comes
 * back:
 *   write SEED LINES SECONDS   writes lines of three words at a steady pace; answers when all are acknowledged
 *   complete SECONDS           waits until as many words were counted as were written
 *   exact                      the counts of each word are 1, 2, 3, … up to how often it was written; answers how many words that were
 */
public final class Words {
    private static final int PARTITIONS = 3;
    private final String address;
    private final String input;
    private final String output;

    private Words(String[] args) {
        address = args[0];
        input = args[1];
        output = args[2];
    }

    public static void main(String[] args) throws Exception {
        Words words = new Words(args);
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            String[] command = line.split(" ");
            try {
                System.out.println("ok " + words.run(command));
            } catch (Exception failure) {
                System.out.println("error " + failure.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private long run(String[] command) throws Exception {
        return switch (command[0]) {
            case "write" -> write(new Random(Long.parseLong(command[1])), Integer.parseInt(command[2]), Double.parseDouble(command[3]));
            case "complete" -> complete(System.currentTimeMillis() + 1000L * Integer.parseInt(command[1]));
            case "exact" -> exact();
            default -> throw new IllegalArgumentException(command[0]);
        };
    }

    private long write(Random random, int lines, double seconds) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "linger.ms", 5, "delivery.timeout.ms", 120_000, "request.timeout.ms", 5000);
        List<Exception> failures = new ArrayList<>();
        long startedAt = System.nanoTime();
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < lines; i++) {
                long dueMs = (long) (i * seconds * 1000 / lines) - (System.nanoTime() - startedAt) / 1_000_000;
                if (dueMs > 0) Thread.sleep(dueMs);
                String line = "w" + random.nextInt(30) + " w" + random.nextInt(30) + " w" + random.nextInt(300);
                producer.send(new ProducerRecord<>(input, i % PARTITIONS, null, line), (metadata, failure) -> {
                    if (failure != null) failures.add(failure);
                });
            }
        }
        if (!failures.isEmpty()) throw failures.get(0);
        return lines;
    }

    private long complete(long deadline) throws Exception {
        long written = written().values().stream().mapToLong(Long::longValue).sum();
        long counted = 0;
        try (KafkaConsumer<String, Long> consumer = consumer(new LongDeserializer())) {
            consumer.assign(partitions(output));
            consumer.seekToBeginning(partitions(output));
            while (counted < written) {
                if (System.currentTimeMillis() > deadline) throw new IllegalStateException(counted + " of " + written + " words are counted");
                counted += consumer.poll(Duration.ofMillis(500)).count();
            }
        }
        return counted;
    }

    private long exact() {
        Map<String, Long> written = written();
        Map<String, Long> counted = new HashMap<>();
        for (ConsumerRecord<String, Long> record : readAll(output, new LongDeserializer())) {
            long due = counted.merge(record.key(), 1L, Long::sum);
            if (record.value() != due) {
                throw new IllegalStateException(record.key() + " was counted as " + record.value() + ", not " + due + ", at " + record.partition() + "@" + record.offset());
            }
        }
        if (!counted.equals(written)) throw new IllegalStateException("written " + written + ", counted " + counted);
        return written.values().stream().mapToLong(Long::longValue).sum();
    }

    private Map<String, Long> written() {
        Map<String, Long> words = new HashMap<>();
        for (ConsumerRecord<String, String> line : readAll(input, new StringDeserializer())) {
            for (String word : line.value().split(" ")) words.merge(word, 1L, Long::sum);
        }
        return words;
    }

    /** Every committed record up to where the topic ends now. */
    private <V> List<ConsumerRecord<String, V>> readAll(String topic, Deserializer<V> values) {
        List<ConsumerRecord<String, V>> records = new ArrayList<>();
        List<TopicPartition> partitions = partitions(topic);
        try (KafkaConsumer<String, V> consumer = consumer(values)) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                consumer.poll(Duration.ofMillis(200)).forEach(records::add);
            }
        }
        return records;
    }

    private <V> KafkaConsumer<String, V> consumer(Deserializer<V> values) {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "isolation.level", "read_committed", "max.poll.records", 10_000);
        return new KafkaConsumer<>(settings, new StringDeserializer(), values);
    }

    private static List<TopicPartition> partitions(String topic) {
        return IntStream.range(0, PARTITIONS).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
    }
}
