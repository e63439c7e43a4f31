import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Produces JSON records as fast as it can, with the batch size and linger time of a bulk load. A line of input,
 * BOOTSTRAP TOPIC COMPRESSION, starts a run, and the next line ends it. It responds to each with a line of JSON.
 */
public class Backfill {
    public static void main(String[] none) throws Exception {
        byte[][] values = orders();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] args = line.split(" ");
            Map<String, Object> config =
                Map.of("bootstrap.servers", args[0], "compression.type", args[2], "batch.size", 256 * 1024, "linger.ms", 50);
            long sent = 0;
            long startedAt;
            try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
                producer.partitionsFor(args[1]);
                System.out.println("{}");
                startedAt = System.nanoTime();
                while (sent % 1000 != 0 || !input.ready()) {
                    producer.send(new ProducerRecord<>(args[1], values[(int) (sent++ % values.length)]), (metadata, error) -> {
                        if (error == null) return;
                        error.printStackTrace();
                        System.exit(1);
                    });
                }
            }
            input.readLine();
            System.out.println("{\"messagesPerSecond\":" + sent * 1e9 / (System.nanoTime() - startedAt) + "}");
        }
    }

    /** More orders than fit in a batch, so that repetition does not help the compression. */
    private static byte[][] orders() {
        Random random = new Random(1);
        byte[][] values = new byte[50_000][];
        for (int id = 0; id < values.length; id++) {
            values[id] = ("{\"id\":" + id + ",\"customer\":\"customer-" + random.nextInt(100_000)
                + "\",\"status\":\"paid\",\"items\":[{\"sku\":\"sku-" + random.nextInt(1000) + "\",\"quantity\":" + random.nextInt(10)
                + ",\"cents\":" + random.nextInt(10_000) + "}],\"currency\":\"EUR\",\"createdAt\":" + (1_700_000_000_000L + id * 37L) + "}")
                .getBytes();
        }
        return values;
    }
}
