import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.datagen.source.GeneratorFunction;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * write ADDRESS TOPIC COUNT PER_SECOND CHECKPOINTS: a Flink job that writes the numbers from 0 with its exactly-once sink, and goes on
 * from the newest checkpoint in the folder CHECKPOINTS.
 * read ADDRESS TOPIC COUNT: fails unless the committed records are these numbers, each once.
 */
public final class Numbers {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("write")) write(args[1], args[2], Long.parseLong(args[3]), Double.parseDouble(args[4]), Path.of(args[5]));
        else read(args[1], args[2], Long.parseLong(args[3]));
        System.exit(0);
    }

    private static void write(String address, String topic, long count, double perSecond, Path checkpoints) throws Exception {
        Configuration settings = new Configuration();
        settings.setString("execution.checkpointing.interval", "300 ms");
        settings.setString("execution.checkpointing.storage", "filesystem");
        settings.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
        settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        settings.setString("restart-strategy.type", "fixed-delay");
        settings.setString("restart-strategy.fixed-delay.attempts", "100");
        settings.setString("restart-strategy.fixed-delay.delay", "200 ms");
        newest(checkpoints).ifPresent(path -> settings.setString("execution.state-recovery.path", path.toUri().toString()));

        StreamExecutionEnvironment flink = StreamExecutionEnvironment.getExecutionEnvironment(settings);
        flink.setParallelism(2);
        GeneratorFunction<Long, String> number = String::valueOf;
        var source = new DataGeneratorSource<>(number, count, RateLimiterStrategy.perSecond(perSecond), Types.STRING);
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(address)
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(topic).setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("numbers")
            .setProperty("transaction.timeout.ms", "60000")
            .build();
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers").sinkTo(sink);
        flink.execute("numbers");
    }

    /** The last checkpoint that was completed. */
    private static Optional<Path> newest(Path checkpoints) throws IOException {
        if (!Files.exists(checkpoints)) return Optional.empty();
        try (Stream<Path> files = Files.walk(checkpoints)) {
            return files.filter(file -> file.endsWith("_metadata"))
                .max((one, other) -> Long.compare(one.toFile().lastModified(), other.toFile().lastModified()))
                .map(Path::getParent);
        }
    }

    private static void read(String address, String topic, long count) {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "isolation.level", "read_committed");
        List<Long> read = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> partitions = consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> read.add(Long.parseLong(record.value())));
            }
        }
        Map<Long, Long> times = read.stream().collect(Collectors.groupingBy(number -> number, Collectors.counting()));
        List<Long> missing = LongStream.range(0, count).filter(number -> !times.containsKey(number)).boxed().toList();
        List<Long> doubled = times.entrySet().stream().filter(entry -> entry.getValue() > 1).map(Map.Entry::getKey).sorted().toList();
        if (read.size() == count && missing.isEmpty()) return;
        throw new IllegalStateException(read.size() + " of " + count + " numbers; missing " + missing + ", more than once " + doubled);
    }
}
