import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Writes records that are known by their offset to `archive-0`, and checks them. Two other producers measure their latency beside that. */
public class Archive implements Commands {
    static final TopicPartition ARCHIVE = new TopicPartition("archive", 0);
    static final int RECORD_BYTES = 10_000;
    static final long FIRST_TIMESTAMP = 1_700_000_000_000L;
    static final int STEP_MS = 10;
    static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(90);
    static final byte[] NOISE = new byte[1_000_003 + RECORD_BYTES];

    final String address;
    /** Of a producer with `linger.ms=0`, and of one with Kafka's defaults. */
    final List<Long> eager = Collections.synchronizedList(new ArrayList<>());
    final List<Long> usual = Collections.synchronizedList(new ArrayList<>());
    final AtomicReference<Exception> failure = new AtomicReference<>();

    Archive(String address) {
        this.address = address;
    }

    public static void main(String[] args) throws Exception {
        new Random(47).nextBytes(NOISE);
        Commands.serve(new Archive(args[0]));
    }

    @Override
    public String run(String[] words) throws Exception {
        long[] numbers = Arrays.stream(words).skip(1).mapToLong(Long::parseLong).toArray();
        String answer = switch (words[0]) {
            case "write" -> write(numbers[0], numbers[1]);
            case "read" -> read(numbers[0], numbers[1]);
            case "search" -> search(numbers[0], numbers[1]);
            case "ping" -> ping(Map.of("linger.ms", 0), eager) + ping(Map.of(), usual);
            case "p99" -> p99(eager) + " " + p99(usual);
            default -> throw new IllegalArgumentException(words[0]);
        };
        if (failure.get() != null) throw failure.get();
        return answer;
    }

    String write(long count, long bytesPerSecond) {
        try (var producer = producer(Map.of("batch.size", 500_000, "linger.ms", 20))) {
            long start = System.nanoTime();
            for (long offset = 0; offset < count; offset++) {
                LockSupport.parkNanos(start + (long) (1e9 * offset * RECORD_BYTES / bytesPerSecond) - System.nanoTime());
                byte[] value = Arrays.copyOfRange(NOISE, startOf(offset), startOf(offset) + RECORD_BYTES);
                byte[] key = ByteBuffer.allocate(8).putLong(offset).array();
                producer.send(new ProducerRecord<>(ARCHIVE.topic(), 0, timeOf(offset), key, value), (written, error) -> failure.compareAndSet(null, error));
            }
        }
        return "";
    }

    /** Answers the bytes a second. */
    String read(long from, long to) {
        try (var consumer = consumer(4 << 20)) {
            long start = System.nanoTime();
            check(consumer, from, to);
            return String.valueOf(1e9 * (to - from) * RECORD_BYTES / (System.nanoTime() - start));
        }
    }

    /** Finds the first record, the last one and random ones by their time, or by a time just before it, and reads them. */
    String search(long count, long samples) {
        Random random = new Random(405);
        try (var consumer = consumer(RECORD_BYTES)) {
            for (long sample = 0; sample < samples; sample++) {
                long offset = sample < 2 ? sample * (count - 1) : random.nextLong(count);
                var found = consumer.offsetsForTimes(Map.of(ARCHIVE, timeOf(offset) - random.nextInt(STEP_MS))).get(ARCHIVE);
                if (found == null || found.offset() != offset || found.timestamp() != timeOf(offset)) {
                    throw new IllegalStateException("the time of offset " + offset + " leads to " + found);
                }
                check(consumer, offset, offset + 1);
            }
        }
        return "";
    }

    void check(Consumer<byte[], byte[]> consumer, long from, long to) {
        consumer.seek(ARCHIVE, from);
        long lastProgress = System.nanoTime();
        for (long next = from; next < to;) {
            for (var record : consumer.poll(Duration.ofMillis(200))) {
                boolean isRight = record.offset() == next && ByteBuffer.wrap(record.key()).getLong() == next && record.timestamp() == timeOf(next)
                    && Arrays.equals(record.value(), 0, record.value().length, NOISE, startOf(next), startOf(next) + RECORD_BYTES);
                if (!isRight) throw new IllegalStateException("a wrong record at offset " + record.offset() + ", in place of " + next);
                next++;
                lastProgress = System.nanoTime();
            }
            if (System.nanoTime() - lastProgress > PATIENCE_NANOS) throw new IllegalStateException("no record at offset " + next);
        }
    }

    /** Sends 500 small records a second to `live` until the program ends. */
    String ping(Map<String, Object> configs, List<Long> latencies) {
        var producer = producer(configs);
        Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(() -> {
            long sent = System.nanoTime();
            producer.send(new ProducerRecord<>("live", new byte[1000]), (written, error) -> {
                failure.compareAndSet(null, error);
                latencies.add(System.nanoTime() - sent);
            });
        }, 0, 2, TimeUnit.MILLISECONDS);
        return "";
    }

    /** In milliseconds, since the last call. */
    static String p99(List<Long> latencies) {
        synchronized (latencies) {
            Collections.sort(latencies);
            double p99 = latencies.isEmpty() ? Double.NaN : latencies.get(latencies.size() * 99 / 100) / 1e6;
            latencies.clear();
            return String.valueOf(p99);
        }
    }

    static int startOf(long offset) {
        return (int) (offset * 7919 % (NOISE.length - RECORD_BYTES));
    }

    static long timeOf(long offset) {
        return FIRST_TIMESTAMP + offset * STEP_MS;
    }

    Producer<byte[], byte[]> producer(Map<String, Object> more) {
        Map<String, Object> configs = new HashMap<>(more);
        configs.put("bootstrap.servers", address);
        return new KafkaProducer<>(configs, new ByteArraySerializer(), new ByteArraySerializer());
    }

    Consumer<byte[], byte[]> consumer(int fetchBytes) {
        Map<String, Object> configs = Map.of("bootstrap.servers", address, "auto.offset.reset", "none", "max.partition.fetch.bytes", fetchBytes,
            "receive.buffer.bytes", -1, "fetch.max.wait.ms", 50);
        var consumer = new KafkaConsumer<>(configs, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(List.of(ARCHIVE));
        return consumer;
    }
}
