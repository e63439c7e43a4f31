import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer sends keyed order events in JSON at a fixed rate, and a consumer group reads them. Latency runs from the
 * call of send() to the return of the poll. Each line of input is a command, and each response is a line of JSON:
 *
 *   start BOOTSTRAP TOPIC RATE COMPRESSION LINGER_MS   responds when the first record has arrived
 *   measure SECONDS                                    responds with the consumer's rate and the latency
 *   burst SECONDS                                      produces at full speed, and responds when the backlog is gone
 *   stop                                               responds when every record has arrived
 */
public class OrderStream {
    private static final long MILLISECOND = 1_000_000;
    private static final long SECOND = 1000 * MILLISECOND;
    private static final long TIMEOUT = 120 * SECOND;

    private final String bootstrap;
    private final String topic;
    private final Random random = new Random(1);
    private final AtomicLong sent = new AtomicLong();
    private final AtomicLong received = new AtomicLong();
    private final Thread producerThread;
    private final Thread consumerThread;
    private volatile boolean isProducing = true;
    private volatile boolean isConsuming = true;
    private volatile boolean isBursting;
    /** In nanoseconds. Null between measurements. */
    private volatile Queue<Long> latencies;

    public static void main(String[] none) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));

        OrderStream stream = null;
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] args = line.split(" ");
            String response = switch (args[0]) {
                case "start" -> {
                    stream = new OrderStream(args[1], args[2], Integer.parseInt(args[3]), args[4], args[5]);
                    yield stream.start();
                }
                case "measure" -> stream.measure(Double.parseDouble(args[1]));
                case "burst" -> stream.burst(Double.parseDouble(args[1]));
                case "stop" -> stream.stop();
                default -> throw new IllegalArgumentException("unknown command: " + line);
            };
            System.out.println(response);
        }

        // If a scenario failed, its threads are still running.
        System.exit(0);
    }

    private OrderStream(String bootstrap, String topic, int rate, String compression, String lingerMs) {
        this.bootstrap = bootstrap;
        this.topic = topic;
        producerThread = new Thread(() -> produce(rate, compression, lingerMs));
        consumerThread = new Thread(this::consume);
    }

    private String start() throws InterruptedException {
        consumerThread.start();
        producerThread.start();
        awaitReceived(1);
        return "{}";
    }

    private String measure(double seconds) throws InterruptedException {
        Queue<Long> measured = new ConcurrentLinkedQueue<>();
        latencies = measured;
        Thread.sleep((long) (seconds * 1000));
        latencies = null;

        long[] sorted = measured.stream().mapToLong(Long::longValue).sorted().toArray();
        return String.format(
            Locale.ROOT,
            "{\"messagesPerSecond\":%f,\"p50Ms\":%f,\"p99Ms\":%f}",
            sorted.length / seconds, percentileMs(sorted, 0.5), percentileMs(sorted, 0.99));
    }

    private String burst(double seconds) throws InterruptedException {
        isBursting = true;
        Thread.sleep((long) (seconds * 1000));
        isBursting = false;

        long endedAt = System.nanoTime();
        awaitReceived(sent.get());
        return String.format(Locale.ROOT, "{\"backlogSeconds\":%f}", (double) (System.nanoTime() - endedAt) / SECOND);
    }

    private String stop() throws InterruptedException {
        isProducing = false;
        producerThread.join();
        awaitReceived(sent.get());

        isConsuming = false;
        consumerThread.join();
        return "{}";
    }

    private void awaitReceived(long count) throws InterruptedException {
        long startedAt = System.nanoTime();
        while (received.get() < count) {
            if (System.nanoTime() - startedAt > TIMEOUT) {
                throw new IllegalStateException("only " + received + " of " + count + " records arrived");
            }
            Thread.sleep(5);
        }
    }

    private void produce(int rate, String compression, String lingerMs) {
        Map<String, Object> config =
            Map.of("bootstrap.servers", bootstrap, "compression.type", compression, "linger.ms", lingerMs);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor(topic);

            long dueAt = System.nanoTime();
            while (isProducing) {
                long now = System.nanoTime();
                dueAt = isBursting ? now : dueAt + SECOND / rate;
                if (dueAt > now) {
                    // Waking up for every record would take CPU from the broker.
                    LockSupport.parkNanos(Math.max(dueAt - now, MILLISECOND));
                }
                send(producer);
            }
        }
    }

    private void send(KafkaProducer<String, String> producer) {
        var record = new ProducerRecord<>(topic, "c" + random.nextInt(1_000_000), order());
        record.headers().add("sent", ByteBuffer.allocate(Long.BYTES).putLong(System.nanoTime()).array());

        sent.incrementAndGet();
        producer.send(record, (metadata, error) -> {
            if (error != null) {
                fail(error);
            }
        });
    }

    private String order() {
        StringJoiner lines = new StringJoiner(",");
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            lines.add("{\"sku\":\"A-" + random.nextInt(5000) + "\""
                + ",\"quantity\":" + random.nextInt(5)
                + ",\"cents\":" + random.nextInt(20_000) + "}");
        }

        return "{\"type\":\"OrderPlaced\""
            + ",\"id\":\"" + new UUID(random.nextLong(), random.nextLong()) + "\""
            + ",\"at\":" + System.currentTimeMillis()
            + ",\"customer\":{\"id\":" + random.nextInt(1_000_000) + ",\"city\":\"Berlin\"}"
            + ",\"currency\":\"EUR\""
            + ",\"lines\":[" + lines + "]}";
    }

    private void consume() {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", topic,
            "auto.offset.reset", "earliest",
            "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));

            while (isConsuming) {
                var records = consumer.poll(Duration.ofMillis(100));
                long now = System.nanoTime();
                received.addAndGet(records.count());

                Queue<Long> measured = latencies;
                if (measured != null) {
                    for (var record : records) {
                        long sentAt = ByteBuffer.wrap(record.headers().lastHeader("sent").value()).getLong();
                        measured.add(now - sentAt);
                    }
                }
            }
        }
    }

    private static double percentileMs(long[] sorted, double fraction) {
        return (double) sorted[(int) (sorted.length * fraction)] / MILLISECOND;
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        System.exit(1);
    }
}
