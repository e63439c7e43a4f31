import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecord;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** ADDRESS URL FROM TO SCHEMA: a Flink job that reads a topic with this schema, and writes the records with it to another one. */
public final class AvroJob {
    public static void main(String[] args) throws Exception {
        String address = args[0], url = args[1], from = args[2], to = args[3];
        Schema schema = new Schema.Parser().parse(args[4]);
        var source = KafkaSource.<GenericRecord>builder()
            .setBootstrapServers(address)
            .setTopics(from)
            .setBounded(OffsetsInitializer.latest())
            .setValueOnlyDeserializer(ConfluentRegistryAvroDeserializationSchema.forGeneric(schema, url))
            .build();
        var values = ConfluentRegistryAvroSerializationSchema.forGeneric(to + "-value", schema, url);
        var sink = KafkaSink.<GenericRecord>builder()
            .setBootstrapServers(address)
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(to).setValueSerializationSchema(values).build())
            .build();
        StreamExecutionEnvironment flink = StreamExecutionEnvironment.getExecutionEnvironment();
        flink.setParallelism(1);
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), from).sinkTo(sink);
        flink.execute("avro");
        System.exit(0);
    }
}
