import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Share consumers of Apache Kafka's client, with the commands of workers.ts. */
public final class Workers {
    private final Map<String, KafkaShareConsumer<String, String>> consumers = new HashMap<>();
    private final Map<String, ConsumerRecord<String, String>> polled = new HashMap<>();

    public static void main(String[] args) throws Exception {
        Workers workers = new Workers();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            try {
                System.out.println("ok " + workers.run(args[0], line.split(" ")));
            } catch (RuntimeException failure) {
                System.out.println("error " + failure.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private String run(String address, String[] words) {
        String name = words[1];
        KafkaShareConsumer<String, String> consumer = consumers.get(name);
        List<String> answer = new ArrayList<>();
        switch (words[0]) {
            case "open" -> {
                Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", address, "group.id", words[2],
                    "share.acknowledgement.mode", words[3], "fetch.max.wait.ms", 100));
                if (!words[4].equals("0")) settings.putAll(Map.of("share.acquire.mode", "record_limit", "max.poll.records", words[4]));
                consumers.put(name, new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer()));
                consumers.get(name).subscribe(Arrays.asList(words).subList(5, words.length));
            }
            case "poll" -> {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(Long.parseLong(words[2])))) {
                    String place = record.topic() + "/" + record.partition() + "/" + record.offset();
                    polled.put(name + " " + place, record);
                    answer.add(place + "/" + record.deliveryCount().orElseThrow() + "/" + record.value());
                }
            }
            case "ack" -> {
                for (int at = 3; at < words.length; at++) {
                    consumer.acknowledge(polled.get(name + " " + words[at]), AcknowledgeType.valueOf(words[2]));
                }
            }
            case "commit" -> consumer.commitSync().values()
                .forEach(result -> result.ifPresent(error -> answer.add(String.valueOf(Errors.forException(error).code()))));
            case "close" -> consumers.remove(name).close();
            default -> throw new IllegalArgumentException(words[0]);
        }
        return String.join(" ", answer);
    }
}
