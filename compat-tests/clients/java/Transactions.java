import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** ADDRESS: transactions of the Java client, a command a line, as compat-tests/features/transactions/scenarios.ts says. */
public final class Transactions {
    private final Client client;
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new HashMap<>();

    private Transactions(Client client) {
        this.client = client;
    }

    public static void main(String[] args) throws Exception {
        Commands.serve(new Transactions(new Client(args[0]))::run);
    }

    private String run(String[] words) throws Exception {
        KafkaProducer<byte[], byte[]> producer = producers.get(words[1]);
        switch (words[0]) {
            case "init" -> producers.put(words[1], init(words[2]));
            case "begin" -> producer.beginTransaction();
            case "send" -> send(producer, words[2], IntStream.range(0, Integer.parseInt(words[4])).mapToObj(i -> words[3] + i).toList());
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "read" -> {
                return read(words[1], words[2]);
            }
            case "transform" -> {
                return transform(words[1], words[2], words[3], words[4], Integer.parseInt(words[5]), words[6].equals("commit"));
            }
            case "process" -> process(words[1], words[2]);
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private KafkaProducer<byte[], byte[]> init(String transactionalId) {
        KafkaProducer<byte[], byte[]> producer = client.producer(Map.of("transactional.id", transactionalId));
        producer.initTransactions();
        return producer;
    }

    private static void send(KafkaProducer<byte[], byte[]> producer, String topic, List<String> values) throws Exception {
        List<Future<?>> sent = new ArrayList<>();
        for (int i = 0; i < values.size(); i++) sent.add(producer.send(new ProducerRecord<>(topic, i % 2, null, Records.bytes(values.get(i)))));
        producer.flush();
        for (Future<?> each : sent) each.get();
    }

    private String read(String topic, String isolation) {
        List<String> values = new ArrayList<>();
        List<TopicPartition> partitions = List.of(new TopicPartition(topic, 0), new TopicPartition(topic, 1));
        try (KafkaConsumer<byte[], byte[]> consumer = client.consumer(Map.of("isolation.level", "read_" + isolation, "fetch.max.wait.ms", 50))) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            while (!values.containsAll(Set.of("0:end0", "1:end1"))) {
                for (ConsumerRecord<byte[], byte[]> read : consumer.poll(Duration.ofSeconds(1))) {
                    values.add(read.partition() + ":" + new String(read.value()));
                }
            }
        }
        return String.join(" ", values);
    }

    private void process(String group, String topic) {
        try (KafkaConsumer<byte[], byte[]> consumer = client.consumer(Map.of("group.id", group, "fetch.max.wait.ms", 50))) {
            consumer.subscribe(List.of(topic));
            take(consumer);
            consumer.commitSync();
        }
    }

    /** At least one record. */
    private static ConsumerRecords<byte[], byte[]> take(KafkaConsumer<byte[], byte[]> consumer) {
        ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofSeconds(1));
        while (records.isEmpty()) records = consumer.poll(Duration.ofSeconds(1));
        return records;
    }

    private String transform(String transactionalId, String group, String source, String sink, int count, boolean commits) throws Exception {
        Map<String, Object> settings = Map.of("group.id", group, "isolation.level", "read_committed", "max.poll.records", count, "fetch.max.wait.ms", 50);
        try (KafkaProducer<byte[], byte[]> producer = init(transactionalId);
             KafkaConsumer<byte[], byte[]> consumer = client.consumer(settings)) {
            consumer.subscribe(List.of(source));
            ConsumerRecords<byte[], byte[]> records = take(consumer);
            List<String> values = new ArrayList<>();
            for (ConsumerRecord<byte[], byte[]> record : records) values.add(new String(record.value()) + "!");
            Map<TopicPartition, OffsetAndMetadata> offsets = records.partitions().stream()
                .collect(Collectors.toMap(each -> each, each -> new OffsetAndMetadata(consumer.position(each))));
            producer.beginTransaction();
            send(producer, sink, values);
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            if (commits) producer.commitTransaction();
            else producer.abortTransaction();
            return "" + values.size();
        }
    }
}
