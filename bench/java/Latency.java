import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.nio.ByteBuffer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * End-to-end latency with Kafka's own client. A producer sends records at a steady rate with acks=all and without keys,
 * and a consumer in the same JVM reads them, so that one clock measures. Latency runs from when a record was due
 * to the return of the poll that delivered it, so a stall also counts for the records that it kept from being sent. A
 * missing record ends the program.
 *
 * One JVM does all runs, against whichever broker, so that its compiler favours none. Each line of input is a run,
 * BOOTSTRAP TOPIC PARTITIONS RATE RECORD_BYTES LINGER_MS WARMUP_SECONDS SECONDS, and each result is a line of JSON.
 */
public class Latency {
    public static void main(String[] none) throws Exception {
        BufferedReader runs = new BufferedReader(new InputStreamReader(System.in));
        for (String line = runs.readLine(); line != null; line = runs.readLine()) run(line.split(" "));
    }

    private static void run(String[] args) throws Exception {
        String bootstrap = args[0];
        String topic = args[1];
        int partitions = Integer.parseInt(args[2]);
        int rate = Integer.parseInt(args[3]);
        int recordBytes = Integer.parseInt(args[4]);
        int warmup = (int) (Double.parseDouble(args[6]) * rate);
        int count = warmup + (int) (Double.parseDouble(args[7]) * rate);

        long[] latencies = new long[count];
        Thread consumer = new Thread(() -> consume(bootstrap, topic, partitions, latencies));
        consumer.start();

        Properties config = new Properties();
        config.put("bootstrap.servers", bootstrap);
        config.put("acks", "all");
        config.put("linger.ms", args[5]);
        try (KafkaProducer<byte[], byte[]> producer =
                new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.partitionsFor(topic);
            long startedAt = System.nanoTime();
            for (int i = 0; i < count; i++) {
                long dueAt = startedAt + i * 1_000_000_000L / rate;
                for (long left = dueAt - System.nanoTime(); left > 0; left = dueAt - System.nanoTime()) LockSupport.parkNanos(left);
                byte[] value = new byte[recordBytes];
                ByteBuffer.wrap(value).putLong(dueAt).putInt(i);
                producer.send(new ProducerRecord<>(topic, value), (metadata, error) -> {
                    if (error != null) fail(error);
                });
            }
        }
        consumer.join();
        long[] counted = Arrays.copyOfRange(latencies, warmup, count);
        Arrays.sort(counted);
        System.out.printf(
            java.util.Locale.ROOT,
            "{\"messages\":%d,\"p50Ms\":%f,\"p95Ms\":%f,\"p99Ms\":%f,\"p999Ms\":%f}%n",
            counted.length, at(counted, 0.5), at(counted, 0.95), at(counted, 0.99), at(counted, 0.999));
    }

    private static void consume(String bootstrap, String topic, int partitions, long[] latencies) {
        Properties config = new Properties();
        config.put("bootstrap.servers", bootstrap);
        try (KafkaConsumer<byte[], byte[]> consumer =
                new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            List<TopicPartition> all = IntStream.range(0, partitions).mapToObj(at -> new TopicPartition(topic, at)).toList();
            consumer.assign(all);
            consumer.seekToBeginning(all);
            long[] next = new long[partitions];
            int read = 0;
            long lastAt = System.nanoTime();
            while (read < latencies.length) {
                var records = consumer.poll(Duration.ofSeconds(1));
                long now = System.nanoTime();
                for (var record : records) {
                    long offset = next[record.partition()]++;
                    if (record.offset() != offset) throw new IllegalStateException("offset " + record.offset() + " came instead of " + offset);
                    ByteBuffer value = ByteBuffer.wrap(record.value());
                    latencies[value.getInt(Long.BYTES)] = now - value.getLong(0);
                    read++;
                }
                if (!records.isEmpty()) lastAt = now;
                if (now - lastAt > 20_000_000_000L) throw new IllegalStateException("nothing came for 20 s after " + read + " records");
            }
        } catch (RuntimeException error) {
            fail(error);
        }
    }

    private static double at(long[] sorted, double fraction) {
        return sorted[Math.max(0, (int) Math.ceil(sorted.length * fraction) - 1)] / 1e6;
    }

    private static void fail(Exception error) {
        error.printStackTrace();
        System.exit(1);
    }
}
