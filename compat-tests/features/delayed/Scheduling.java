import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** ADDRESS COUNT DELAY_MS MODE…, as producers.test.ts describes. */
public final class Scheduling {
    public static void main(String[] args) throws Exception {
        int count = Integer.parseInt(args[1]);
        List<String> modes = List.of(args).subList(3, args.length);
        for (String mode : modes) produce(args[0], count, args[2], mode);
        Map<String, Object> configs =
                Map.of("bootstrap.servers", args[0], "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition("java", 0)));
            while (true) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.key().equals("last")) return;
                    int headers = record.headers().toArray().length;
                    System.out.println(record.key() + " " + record.value() + " " + record.timestamp() + " " + headers);
                }
            }
        }
    }

    private static void produce(String address, int count, String delayMs, String mode) throws Exception {
        Map<String, Object> configs = new HashMap<>(Map.of("bootstrap.servers", address, "batch.size", 512));
        configs.put("enable.idempotence", !mode.equals("plain"));
        if (mode.equals("idempotent")) configs.put("compression.type", "lz4");
        boolean isTransactional = mode.equals("aborted") || mode.equals("committed");
        if (isTransactional) configs.put("transactional.id", "java");
        try (var producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer())) {
            if (isTransactional) {
                producer.initTransactions();
                producer.beginTransaction();
            }
            List<Future<?>> sent = new ArrayList<>();
            for (int n = 0; n < (mode.equals("last") ? 1 : count); n++) {
                String key = mode.equals("last") ? mode : mode + "-" + n;
                var record = new ProducerRecord<>("java", 0, key, Long.toString(System.currentTimeMillis()));
                if (n % 2 == 0 || n >= count / 2) record.headers().add("samsa-delay-ms", delayMs.getBytes());
                sent.add(producer.send(record));
            }
            for (Future<?> each : sent) each.get();
            if (mode.equals("aborted")) producer.abortTransaction();
            if (mode.equals("committed")) producer.commitTransaction();
        }
    }
}
