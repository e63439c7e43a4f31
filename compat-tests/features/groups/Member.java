import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * ADDRESS GROUP TOPIC [key=value…]: a member of a group with default settings. Prints a line for each event: the time in
 * milliseconds, `joins`, `assigned`, `revoked`, `lost` or `read`, and the partitions or records. Leaves when its input ends.
 * With `wait=true` it prints `waits`, and joins after a line of input.
 */
public final class Member {
    private static volatile boolean isLeaving;

    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", args[0], "group.id", args[1], "auto.offset.reset", "earliest"));
        for (String setting : List.of(args).subList(3, args.length)) {
            settings.put(setting.split("=")[0], setting.split("=")[1]);
        }
        boolean waits = settings.remove("wait") != null;
        Thread input = new Thread(() -> {
            try {
                while (System.in.read() >= 0) { }
            } catch (java.io.IOException closed) {
                // The program that started this one has ended.
            }
            isLeaving = true;
        });
        input.setDaemon(true);
        try (KafkaConsumer<String, String> consumer =
                new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (waits) {
                print("waits", List.of());
                System.in.read();
            }
            input.start();
            consumer.subscribe(List.of(args[2]), new ConsumerRebalanceListener() {
                @Override public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    print("assigned", partitions);
                }
                @Override public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                    print("revoked", partitions);
                }
                @Override public void onPartitionsLost(Collection<TopicPartition> partitions) {
                    print("lost", partitions);
                }
            });
            print("joins", List.of());
            while (!isLeaving) {
                StringBuilder read = new StringBuilder();
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    read.append(' ').append(record.partition()).append(':').append(record.offset());
                }
                if (read.length() > 0) System.out.println(System.currentTimeMillis() + " read" + read);
            }
        }
    }

    private static void print(String event, Collection<TopicPartition> partitions) {
        StringBuilder line = new StringBuilder(System.currentTimeMillis() + " " + event);
        for (TopicPartition partition : partitions) line.append(' ').append(partition.partition());
        System.out.println(line);
    }
}
