import java.io.FileOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java clients of the fault suite. clients.ts describes the workers and commands, and history.ts the events. */
public final class Workload {
    private static final int PARTITIONS = 3;
    private static final int REQUEST_TIMEOUT_MS = 5000;
    private static final Duration POLL = Duration.ofMillis(100);

    private static String bootstrapServers;
    private static int produceTimeoutMs;
    private static Admin admin;
    private static Workload current;

    private final String input;
    private final String output;
    private final String groupProtocol;
    private final long seed;
    private final PrintStream events;
    private final Map<String, Worker> running = new ConcurrentHashMap<>();
    private final long[] readOffsets = new long[PARTITIONS];

    public static void main(String[] args) throws Exception {
        bootstrapServers = args[0];
        produceTimeoutMs = List.of(args).contains("default-produce-timeouts") ? 30_000 : REQUEST_TIMEOUT_MS;
        admin = Admin.create(config(Map.of("default.api.timeout.ms", 10_000)));
        Commands.serve(words -> switch (words[0]) {
            case "start" -> {
                current = new Workload(words[1], words[2], words[3], Long.parseLong(words[4]), words[5]);
                yield "";
            }
            case "stop" -> current.stop(words[1]);
            case "progress" -> current.progress();
            case "create" -> create(words[1], Short.parseShort(words[2]), Arrays.copyOfRange(words, 3, words.length));
            case "offsets" -> committedOffsets(words[1]);
            case "abort" -> abortOpenTransactions(words[1]);
            case "dump" -> dump(words[1]);
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        });
    }

    private Workload(String input, String output, String groupProtocol, long seed, String eventFile) throws Exception {
        this.input = input;
        this.output = output;
        this.groupProtocol = groupProtocol;
        this.seed = seed;
        events = new PrintStream(new FileOutputStream(eventFile), true);
        new Worker("produce", this::produce);
        new Worker("transact", this::transact);
        new Worker("copy", this::copy);
        new Worker("read", this::read);
    }

    private interface Session {
        /** @param name unique in the history */
        void run(Worker worker, String name) throws Exception;
    }

    /** Runs sessions, each with new clients, until one ends without an error after a stop request. */
    private final class Worker {
        final AtomicLong progress = new AtomicLong();
        final Random random;
        volatile boolean isStopping;

        Worker(String role, Session session) {
            random = new Random(seed + role.hashCode());
            running.put(role, this);
            new Thread(() -> {
                for (int number = 0; !succeeds(session, "java-" + role + "." + number) || !isStopping; number++) pause(200);
                running.remove(role);
            }).start();
        }

        private boolean succeeds(Session session, String name) {
            try {
                session.run(this, name);
                return true;
            } catch (Exception failure) {
                log("error", name, (failure + " " + failure.getCause()).replace('\n', ' '));
                return false;
            }
        }

        void pause(int maxMs) {
            try {
                Thread.sleep(random.nextInt(maxMs));
            } catch (InterruptedException interrupted) {
                throw new IllegalStateException(interrupted);
            }
        }
    }

    private String stop(String role) {
        Worker worker = running.get(role);
        if (worker != null) worker.isStopping = true;
        return "";
    }

    private String progress() {
        return running.entrySet().stream().map(each -> each.getKey() + "=" + each.getValue().progress).collect(Collectors.joining(" "));
    }

    private void produce(Worker worker, String name) throws Exception {
        Semaphore window = new Semaphore(200);
        try (KafkaProducer<String, String> producer = producer(Map.of("delivery.timeout.ms", Integer.MAX_VALUE, "request.timeout.ms", produceTimeoutMs))) {
            for (int number = 0; !worker.isStopping; number++) {
                window.acquire();
                String value = name + "/" + number;
                log("produce", name, input + "-" + number % PARTITIONS, value);
                producer.send(new ProducerRecord<>(input, number % PARTITIONS, null, value), (metadata, failure) -> {
                    window.release();
                    if (failure != null) {
                        log("error", name, failure.toString().replace('\n', ' '));
                        return;
                    }
                    log("ack", value, metadata.offset());
                    worker.progress.incrementAndGet();
                });
                worker.pause(50);
            }
        }
    }

    private void transact(Worker worker, String name) {
        KafkaProducer<String, String> producer = transactionalProducer("java-transact");
        try {
            producer.initTransactions();
            for (int number = 0; !worker.isStopping; number++) {
                String transaction = name + "#" + number;
                producer.beginTransaction();
                for (int left = 1 + worker.random.nextInt(6); left > 0; left--) {
                    send(producer, transaction, input, worker.random.nextInt(PARTITIONS), transaction + "/" + left, "-");
                    worker.pause(20);
                }
                if (worker.random.nextInt(30) == 0) {
                    producer.flush();
                    throw new IllegalStateException("abandoning " + transaction + " on purpose");
                }
                end(worker, producer, transaction);
                worker.pause(300);
            }
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    private void copy(Worker worker, String name) {
        Map<String, Object> group = new HashMap<>(Map.of("group.id", output, "group.protocol", groupProtocol));
        if (groupProtocol.equals("classic")) group.putAll(Map.of("session.timeout.ms", 6000, "heartbeat.interval.ms", 500));
        KafkaProducer<String, String> producer = transactionalProducer("java-copy");
        try (KafkaConsumer<String, String> consumer = consumer(group)) {
            producer.initTransactions();
            consumer.subscribe(List.of(input));
            for (int number = 0; !worker.isStopping; number++) {
                worker.pause(400);
                ConsumerRecords<String, String> records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                String transaction = name + "#" + number;
                Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
                producer.beginTransaction();
                for (ConsumerRecord<String, String> record : records) {
                    TopicPartition partition = new TopicPartition(input, record.partition());
                    log("read", name, partition, record.offset(), record.offset(), record.value());
                    send(producer, transaction, output, record.partition(), record.value() + ">" + transaction, record.value());
                    offsets.put(partition, new OffsetAndMetadata(record.offset() + 1));
                }
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                if (end(worker, producer, transaction)) continue;
                for (TopicPartition partition : records.partitions()) consumer.seek(partition, records.records(partition).get(0).offset());
            }
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    private void send(KafkaProducer<String, String> producer, String transaction, String topic, int partition, String value, String copyOf) {
        log("send", transaction, topic + "-" + partition, value, copyOf);
        producer.send(new ProducerRecord<>(topic, partition, null, value), (metadata, failure) -> {
            if (failure == null) log("ack", value, metadata.offset());
        });
    }

    /** Commits four of five transactions, and aborts the others. Returns whether it committed. */
    private boolean end(Worker worker, KafkaProducer<String, String> producer, String transaction) {
        producer.flush();
        if (worker.random.nextInt(5) == 0) {
            producer.abortTransaction();
            return false;
        }
        log("commit", transaction);
        producer.commitTransaction();
        log("committed", transaction);
        worker.progress.incrementAndGet();
        return true;
    }

    private void read(Worker worker, String name) {
        String group = input + "-" + name;
        try (KafkaConsumer<String, String> consumer = consumer(Map.of("group.id", group))) {
            consumer.assign(partitionsOf(input));
            for (TopicPartition partition : partitionsOf(input)) {
                int index = partition.partition();
                readOffsets[index] = Math.max(0, readOffsets[index] - worker.random.nextInt(10));
                consumer.seek(partition, readOffsets[index]);
            }
            for (int left = 100 + worker.random.nextInt(200); left > 0; ) {
                if (worker.isStopping) return;
                for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
                    log("read", name, input + "-" + record.partition(), readOffsets[record.partition()], record.offset(), record.value());
                    readOffsets[record.partition()] = record.offset() + 1;
                    worker.progress.incrementAndGet();
                    left--;
                }
            }
            consumer.commitSync(Map.of(new TopicPartition(input, 0), new OffsetAndMetadata(readOffsets[0])), Duration.ofSeconds(10));
            log("offset", group, input + "-0", readOffsets[0]);
        }
    }

    private void log(Object... words) {
        events.println(System.nanoTime() / 1000 + " " + Arrays.stream(words).map(String::valueOf).collect(Collectors.joining(" ")));
    }

    private static String create(String topic, short replicas, String[] settings) throws Exception {
        Map<String, String> configs = Arrays.stream(settings).map(each -> each.split("=")).collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
        try {
            admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, replicas).configs(configs))).all().get();
        } catch (ExecutionException failure) {
            // An earlier attempt may have timed out after it created the topic.
            if (!(failure.getCause() instanceof TopicExistsException)) throw failure;
        }
        return "";
    }

    private static String committedOffsets(String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().entrySet().stream()
            .filter(each -> each.getValue() != null)
            .map(each -> each.getKey() + "=" + each.getValue().offset())
            .collect(Collectors.joining(" "));
    }

    /** Does what `kafka-transactions.sh abort` does, for every open transaction of a topic. */
    private static String abortOpenTransactions(String topic) throws Exception {
        for (var partition : admin.describeProducers(partitionsOf(topic)).all().get().entrySet()) {
            for (var producer : partition.getValue().activeProducers()) {
                if (producer.currentTransactionStartOffset().isEmpty()) continue;
                int coordinatorEpoch = producer.coordinatorEpoch().orElse(0);
                var transaction = new AbortTransactionSpec(partition.getKey(), producer.producerId(), (short) producer.producerEpoch(), coordinatorEpoch);
                admin.abortTransaction(transaction).all().get();
            }
        }
        return "";
    }

    /** Returns all committed records as "PARTITION,OFFSET,VALUE". Fails while a transaction is open. */
    private static String dump(String topic) throws Exception {
        List<TopicPartition> partitions = partitionsOf(topic);
        var highWatermarks = admin.listOffsets(partitions.stream().collect(Collectors.toMap(each -> each, each -> OffsetSpec.latest()))).all().get();
        List<String> records = new ArrayList<>();
        try (KafkaConsumer<String, String> consumer = consumer(Map.of("default.api.timeout.ms", 10_000))) {
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            ends.forEach((partition, stable) -> {
                if (stable < highWatermarks.get(partition).offset()) throw new IllegalStateException("open transaction at " + partition + ":" + stable);
            });
            consumer.assign(partitions);
            consumer.seekToBeginning(Set.of());
            long deadline = System.nanoTime() + Duration.ofMinutes(1).toNanos();
            while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
                if (System.nanoTime() > deadline) throw new IllegalStateException("timed out reading " + topic);
                for (var record : consumer.poll(POLL)) records.add(topic + "-" + record.partition() + "," + record.offset() + "," + record.value());
            }
        }
        return String.join(" ", records);
    }

    private static List<TopicPartition> partitionsOf(String topic) {
        return IntStream.range(0, PARTITIONS).mapToObj(index -> new TopicPartition(topic, index)).toList();
    }

    private static KafkaProducer<String, String> transactionalProducer(String id) {
        return producer(Map.of("transactional.id", id, "transaction.timeout.ms", 15_000, "delivery.timeout.ms", 15_000, "max.block.ms", 15_000));
    }

    private static KafkaProducer<String, String> producer(Map<String, Object> overrides) {
        return new KafkaProducer<>(config(overrides), new StringSerializer(), new StringSerializer());
    }

    private static KafkaConsumer<String, String> consumer(Map<String, Object> overrides) {
        Map<String, Object> config = config(overrides);
        config.putAll(Map.of("isolation.level", "read_committed", "enable.auto.commit", false, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 200));
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    private static Map<String, Object> config(Map<String, Object> overrides) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrapServers, "request.timeout.ms", REQUEST_TIMEOUT_MS, "enable.metrics.push", false));
        config.putAll(overrides);
        return config;
    }
}
