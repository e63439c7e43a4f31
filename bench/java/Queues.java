import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Share consumers of one group on one partition, each in a thread, which accept every record explicitly. Records have 100 bytes.
 * A record that is delivered twice, or an acknowledgement that fails, ends the program.
 *
 * Each line of the input is a run, and is answered with a line of JSON:
 *   BOOTSTRAP TOPIC CONSUMERS RECORDS PID    how fast they drain a backlog, and the CPU time of the broker PID
 */
public class Queues {
    private static final int RECORD_BYTES = 100;
    /** Linux counts CPU time in hundredths of a second. */
    private static final double TICKS_PER_SECOND = 100;

    private final String bootstrap;
    private final String topic;
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicLong received = new AtomicLong();
    private final AtomicLong confirmed = new AtomicLong();
    private volatile CountDownLatch gate = new CountDownLatch(0);
    private volatile boolean isOver;
    private long sent;

    private Queues(String bootstrap, String topic) {
        this.bootstrap = bootstrap;
        this.topic = topic;
    }

    public static void main(String[] none) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        BufferedReader runs = new BufferedReader(new InputStreamReader(System.in));
        for (String line = runs.readLine(); line != null; line = runs.readLine()) {
            String[] args = line.split(" ");
            System.out.println(new Queues(args[0], args[1]).run(args));
        }
    }

    private String run(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "linger.ms", "5");
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            join(producer, Integer.parseInt(args[2]));
            return drain(producer, Integer.parseInt(args[3]), args[4]);
        } finally {
            isOver = true;
            for (Thread thread : threads) thread.join();
        }
    }

    /** Returns when each consumer has got a record. The group has the name of the topic. */
    private void join(KafkaProducer<byte[], byte[]> producer, int consumers) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            var changes = List.of(set("share.auto.offset.reset", "earliest"), set("share.heartbeat.interval.ms", "500"),
                // Consumers hold records while the backlog is written.
                set("share.record.lock.duration.ms", "60000"));
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, topic), changes)).all().get();
        }
        CountDownLatch working = new CountDownLatch(consumers);
        for (int i = 0; i < consumers; i++) threads.add(new Thread(() -> consume(working)));
        threads.forEach(Thread::start);
        while (working.getCount() > 0) {
            send(producer);
            Thread.sleep(10);
        }
        await(received);
    }

    private String drain(KafkaProducer<byte[], byte[]> producer, int records, String pid) throws Exception {
        gate = new CountDownLatch(1);
        for (int i = 0; i < records; i++) send(producer);
        producer.flush();
        double cpuBefore = cpuSeconds(pid);
        long startedAt = System.nanoTime();
        gate.countDown();
        // The last confirmations come with the answers of fetches that wait for more records.
        await(received);
        double seconds = (System.nanoTime() - startedAt) / 1e9;
        double cpu = cpuSeconds(pid) - cpuBefore;
        await(confirmed);
        return String.format(
            Locale.ROOT, "{\"messagesPerSecond\":%f,\"cpuPerMillion\":%f}", records / seconds, cpu / records * 1e6);
    }

    private void send(KafkaProducer<byte[], byte[]> producer) {
        sent++;
        producer.send(new ProducerRecord<>(topic, 0, null, new byte[RECORD_BYTES]), (done, error) -> {
            if (error != null) fail(error);
        });
    }

    private void consume(CountDownLatch working) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> {
                if (error != null) fail(error);
                offsets.values().forEach(each -> confirmed.addAndGet(each.size()));
            });
            consumer.subscribe(List.of(topic));
            for (boolean isFirst = true; !isOver; gate.await()) {
                var records = consumer.poll(Duration.ofMillis(200));
                for (var record : records) {
                    if (record.deliveryCount().orElseThrow() != 1) throw new IllegalStateException(record.offset() + " came again");
                    consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                }
                received.addAndGet(records.count());
                if (isFirst && !records.isEmpty()) working.countDown();
                isFirst &= records.isEmpty();
            }
        } catch (InterruptedException error) {
            fail(error);
        }
    }

    private void await(AtomicLong count) throws InterruptedException {
        long limitAt = System.nanoTime() + 120_000_000_000L;
        while (count.get() < sent) {
            if (System.nanoTime() > limitAt) throw new IllegalStateException(count + " of " + sent + " records after 120 s");
            Thread.sleep(2);
        }
    }

    private static AlterConfigOp set(String name, String value) {
        return new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
    }

    private static double cpuSeconds(String pid) throws Exception {
        String stat = Files.readString(Path.of("/proc", pid, "stat"));
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND;
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
