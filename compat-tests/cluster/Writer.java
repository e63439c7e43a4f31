import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * ADDRESSES [SETTING=VALUE…]: an idempotent producer with acks=all that writes to every partition of a topic all the time, and knows how
 * long each of them was not acknowledged. It answers a command a line:
 *
 * create TOPIC PARTITIONS REPLICAS [CONFIG=VALUE…]   milliseconds until the topic is there
 * settle BROKERS    waits for so many brokers, and until all replicas are in sync and all preferred leaders lead, which it elects
 * balance BROKERS   the same, but the cluster elects them by itself
 * controller        the id of the active controller
 * resume BROKERS    waits until the cluster has so many brokers, and every partition of the load is written to
 * write TOPIC MS [STEP]   begins: a numbered record to each partition every so many milliseconds. Records have 100 bytes, and STEP more for
 *                   each unit of the partition's last digit
 * p99               the milliseconds within which 99 % of the records since the last call were acknowledged
 * follow            a consumer of a group reads along from now on; it may see records again after a rebalance, and must not miss one
 * copy TOPIC        copies the records in transactions from now on; each must be in the copy once
 * pauses            the longest time without an acknowledgement of each partition since the last call, in milliseconds, and when it ended
 * check             ends, reads everything, and compares it with what was acknowledged: the number of records
 */
public final class Writer {
    private static final int LIMIT_S = 120;

    private final Map<String, Object> settings = new HashMap<>();
    private final Admin admin;
    private Load load;

    private Writer(String[] args) {
        settings.put("bootstrap.servers", args[0]);
        settings.putAll(configs(args, 1));
        admin = Admin.create(Map.of("bootstrap.servers", args[0]));
    }

    public static void main(String[] args) throws Exception {
        Commands.serve(new Writer(args)::run);
    }

    private String run(String[] words) throws Exception {
        switch (words[0]) {
            case "create" -> {
                return "" + create(words[1], Integer.parseInt(words[2]), Short.parseShort(words[3]), configs(words, 4));
            }
            case "settle", "balance" -> until(() -> unsettled(Integer.parseInt(words[1]), words[0].equals("settle")));
            case "resume" -> {
                until(() -> brokers() == Integer.parseInt(words[1]) ? null : "not " + words[1] + " brokers");
                load.awaitAll();
            }
            case "controller" -> {
                return "" + admin.describeMetadataQuorum().quorumInfo().get().leaderId();
            }
            case "write" -> load = new Load(words[1], Integer.parseInt(words[2]), words.length > 3 ? Integer.parseInt(words[3]) : 0);
            case "p99" -> {
                return "" + load.takeP99();
            }
            case "follow" -> load.follower = new Follower(load);
            case "copy" -> load.copier = new Copier(settings, load.topic, words[1]);
            case "pauses" -> {
                return load.pauses();
            }
            case "check" -> {
                return "" + load.check();
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private static Map<String, String> configs(String[] words, int from) {
        return Arrays.stream(words).skip(from).map(each -> each.split("=", 2)).collect(Collectors.toMap(each -> each[0], each -> each[1]));
    }

    private long create(String topic, int partitions, short replicas, Map<String, String> configs) throws Exception {
        long startedAt = System.nanoTime();
        admin.createTopics(List.of(new NewTopic(topic, partitions, replicas).configs(configs))).all().get();
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startedAt);
    }

    /** Waits until nothing is missing. A client's call may fail while the cluster changes. */
    private static void until(Callable<String> missing) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(LIMIT_S);
        while (true) {
            String what;
            try {
                what = missing.call();
            } catch (ExecutionException failure) {
                what = failure.getCause().toString();
            }
            if (what == null) return;
            if (System.nanoTime() > end) throw new IllegalStateException("after " + LIMIT_S + " s: " + what);
            Thread.sleep(20);
        }
    }

    private int brokers() throws Exception {
        return admin.describeCluster().nodes().get().size();
    }

    /** What the cluster lacks to be settled, or null. */
    private String unsettled(int brokers, boolean elects) throws Exception {
        int found = brokers();
        if (found != brokers) return found + " brokers";
        Set<TopicPartition> badlyLed = new HashSet<>();
        for (TopicDescription topic : admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get().values()) {
            for (TopicPartitionInfo partition : topic.partitions()) {
                if (partition.isr().size() < partition.replicas().size()) return topic.name() + " " + partition;
                boolean isPreferred = partition.leader() != null && partition.leader().id() == partition.replicas().get(0).id();
                if (!isPreferred) badlyLed.add(new TopicPartition(topic.name(), partition.partition()));
            }
        }
        if (badlyLed.isEmpty()) return null;
        if (elects) admin.electLeaders(ElectionType.PREFERRED, badlyLed).all().get();
        return badlyLed.size() + " partitions are not led by their preferred leaders";
    }

    private final class Load {
        private final String topic;
        private final List<Partition> partitions;
        private final KafkaProducer<byte[], byte[]> producer;
        private final Thread thread;
        private final List<String> errors = new ArrayList<>();
        private final int stepBytes;
        /** Null until the first p99 is asked for. */
        private List<Long> latenciesNs;
        private volatile boolean isOver;
        private Follower follower;
        private Copier copier;

        Load(String topic, int everyMs, int stepBytes) throws Exception {
            this.stepBytes = stepBytes;
            this.topic = topic;
            // CreateTopics may return before every broker knows the topic.
            int[] count = new int[1];
            until(() -> {
                count[0] = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().size();
                return null;
            });
            partitions = IntStream.range(0, count[0]).mapToObj(index -> new Partition()).toList();
            producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            thread = new Thread(() -> write(everyMs));
            thread.start();
        }

        private void write(int everyMs) {
            while (!isOver) {
                for (int index = 0; index < partitions.size(); index++) send(index);
                try {
                    Thread.sleep(everyMs);
                } catch (InterruptedException interrupted) {
                    return;
                }
            }
        }

        private void send(int index) {
            Partition partition = partitions.get(index);
            int number = partition.next++;
            byte[] value = ByteBuffer.allocate(100 + index % 10 * stepBytes).putInt(number).array();
            long sentAt = System.nanoTime();
            try {
                producer.send(new ProducerRecord<>(topic, index, null, value), (sent, failure) -> {
                    took(System.nanoTime() - sentAt);
                    if (failure == null) partition.acknowledged(number, sent.offset());
                    else failed(index, number, failure);
                });
            } catch (RuntimeException failure) {
                failed(index, number, failure);
            }
        }

        private synchronized void took(long nanoseconds) {
            if (latenciesNs != null) latenciesNs.add(nanoseconds);
        }

        double takeP99() {
            List<Long> taken;
            synchronized (this) {
                taken = latenciesNs;
                latenciesNs = new ArrayList<>();
            }
            if (taken == null || taken.isEmpty()) return Double.NaN;
            taken.sort(null);
            return taken.get(taken.size() * 99 / 100) / 100_000 / 10.0;
        }

        private synchronized void failed(int index, int number, Exception failure) {
            errors.add(topic + "-" + index + " record " + number + ": " + failure);
        }

        private synchronized void expectNoErrors() {
            if (!errors.isEmpty()) throw new IllegalStateException(errors.size() + " errors: " + errors.subList(0, Math.min(5, errors.size())));
        }

        String pauses() {
            expectNoErrors();
            return partitions.stream().map(Partition::takeLongestPause).collect(Collectors.joining(" "));
        }

        /** Waits until each partition has acknowledged a record that is sent from now on. */
        void awaitAll() throws Exception {
            int[] sent = partitions.stream().mapToInt(each -> each.next).toArray();
            for (int index = 0; index < sent.length; index++) {
                Partition partition = partitions.get(index);
                int number = sent[index];
                String name = topic + "-" + index;
                until(() -> {
                    expectNoErrors();
                    return partition.hasAcknowledged(number) ? null : name + " does not acknowledge";
                });
            }
        }

        long check() throws Exception {
            isOver = true;
            thread.join();
            producer.close();
            expectNoErrors();
            if (follower != null) follower.end();
            readAll(topic, record -> partitions.get(record.partition()).read(record));
            for (Partition partition : partitions) partition.expectAllRead();
            if (copier != null) checkCopy();
            return partitions.stream().mapToLong(each -> each.next).sum();
        }

        private void checkCopy() throws Exception {
            for (int index = 0; index < partitions.size(); index++) {
                int partition = index;
                until(() -> copier.missing(partition, partitions.get(partition).next));
            }
            int[] next = new int[partitions.size()];
            readAll(copier.end(), record -> {
                int number = ByteBuffer.wrap(record.value()).getInt();
                int due = next[record.partition()]++;
                if (number != due) throw new IllegalStateException("the copy has record " + number + " of partition " + record.partition() + ", not " + due);
            });
            for (int index = 0; index < next.length; index++) {
                if (next[index] != partitions.get(index).next) throw new IllegalStateException("the copy has " + next[index] + " records of partition " + index);
            }
        }

        private void readAll(String name, Consumer<ConsumerRecord<byte[], byte[]>> taker) {
            Set<TopicPartition> unread = IntStream.range(0, partitions.size()).mapToObj(index -> new TopicPartition(name, index)).collect(Collectors.toSet());
            Map<String, Object> reader = Map.of("bootstrap.servers", settings.get("bootstrap.servers"), "isolation.level", "read_committed");
            try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(reader, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.assign(unread);
                consumer.seekToBeginning(unread);
                Map<TopicPartition, Long> ends = consumer.endOffsets(unread);
                while (!unread.isEmpty()) {
                    consumer.poll(Duration.ofSeconds(1)).forEach(taker);
                    unread.removeIf(each -> consumer.position(each) >= ends.get(each));
                }
            }
        }
    }

    private final class Follower {
        private final Load load;
        private final int[] next;
        private final Thread thread;
        private volatile boolean isOver;
        private volatile Exception failure;

        Follower(Load load) {
            this.load = load;
            next = new int[load.partitions.size()];
            thread = new Thread(this::read);
            thread.start();
        }

        private void read() {
            Map<String, Object> all = new HashMap<>(settings);
            all.putAll(Map.of("group.id", load.topic, "auto.offset.reset", "earliest"));
            if (System.getProperty("consumerIdleMs") != null) all.put("connections.max.idle.ms", System.getProperty("consumerIdleMs"));
            try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(load.topic));
                while (!isOver) for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) take(record);
            } catch (Exception thrown) {
                failure = thrown;
            }
        }

        private synchronized void take(ConsumerRecord<byte[], byte[]> record) {
            int number = ByteBuffer.wrap(record.value()).getInt();
            int due = next[record.partition()];
            if (number > due) throw new IllegalStateException("the group read record " + number + " of partition " + record.partition() + " behind " + (due - 1));
            next[record.partition()] = Math.max(due, number + 1);
        }

        private synchronized String missing() throws Exception {
            if (failure != null) throw failure;
            for (int index = 0; index < next.length; index++) {
                int sent = load.partitions.get(index).next;
                if (next[index] < sent) return "the group has read " + next[index] + " of " + sent + " records of partition " + index;
            }
            return null;
        }

        /** Waits until it has read everything. */
        void end() throws Exception {
            until(this::missing);
            isOver = true;
            thread.join();
        }
    }

    /** Its records are numbered from 0. The producer's thread acknowledges, all else is the commands' thread. */
    private static final class Partition {
        private static final long MISSING = -2;
        private static final long UNKNOWN = -1;

        private volatile int next;
        private int read;
        /** By number; the offset of a record that was written before its acknowledgement got lost may be unknown. */
        private long[] offsets = {MISSING};
        private int acknowledged;
        private long lastAt = System.nanoTime();
        private long longest;
        private long endedAtMs;

        /** Not always in order: a record may be sent again while later ones are acknowledged. */
        synchronized void acknowledged(int number, long offset) {
            while (number >= offsets.length) {
                int length = offsets.length;
                offsets = Arrays.copyOf(offsets, 2 * length);
                Arrays.fill(offsets, length, offsets.length, MISSING);
            }
            offsets[number] = offset;
            acknowledged++;
            long now = System.nanoTime();
            passed(now);
            lastAt = now;
        }

        private void passed(long now) {
            if (now - lastAt <= longest) return;
            longest = now - lastAt;
            endedAtMs = System.currentTimeMillis();
        }

        synchronized boolean hasAcknowledged(int number) {
            return number < offsets.length && offsets[number] != MISSING;
        }

        /** One that is not over counts up to now. */
        synchronized String takeLongestPause() {
            passed(System.nanoTime());
            String found = TimeUnit.NANOSECONDS.toMillis(longest) + "@" + endedAtMs;
            longest = 0;
            return found;
        }

        /** Every record is there once, in order, where it was acknowledged. */
        synchronized void read(ConsumerRecord<byte[], byte[]> record) {
            int number = ByteBuffer.wrap(record.value()).getInt();
            boolean isRight = number == read && (record.offset() == offsets[number] || offsets[number] == UNKNOWN);
            if (!isRight) {
                String place = record.topic() + "-" + record.partition() + " at " + record.offset();
                throw new IllegalStateException(place + ": record " + number + ", not " + read + ", acknowledged at " + offsets[read]);
            }
            read++;
        }

        synchronized void expectAllRead() {
            if (read != acknowledged || read != next) throw new IllegalStateException("read " + read + " of " + acknowledged + " acknowledged, " + next + " sent");
        }
    }
}
