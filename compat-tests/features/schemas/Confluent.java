import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;

/**
 * client URL: makes the calls of Confluent's serializers and tools, and fails at the first unexpected answer.
 * verdicts FILE: for each two lines of Avro schemas, prints whether the second reads the first, and the second as it is stored.
 */
public final class Confluent {
    private static final String ITEM = """
        {"type": "record", "name": "Item", "namespace": "shop", "fields": [{"name": "sku", "type": "string"}]}""";
    private static final String ORDER = """
        {"type": "record", "name": "Order", "namespace": "shop", "fields": [{"name": "item", "type": "Item"}%s]}""";

    public static void main(String[] args) throws Exception {
        if (args[0].equals("client")) client(args[1]);
        else verdicts(Files.readAllLines(Path.of(args[1])));
    }

    private static void verdicts(List<String> lines) {
        for (int at = 0; at < lines.size(); at += 2) {
            AvroSchema reader = new AvroSchema(lines.get(at + 1));
            System.out.println(reader.isBackwardCompatible(new AvroSchema(lines.get(at))).isEmpty() + " " + reader.canonicalString());
        }
    }

    private static void client(String url) throws Exception {
        var client = new CachedSchemaRegistryClient(url, 100);
        client.register("java-item", new AvroSchema(ITEM));
        int id = client.register("java-value", order(""));
        var other = new CachedSchemaRegistryClient(url, 100);
        same(order("").rawSchema(), other.getSchemaBySubjectAndId("java-value", id).rawSchema());
        // What a serializer sends with auto.register.schemas=false: the schema of the record, without references.
        same(id, other.getId("java-value", new AvroSchema(order("").rawSchema())));
        AvroSchema breaking = order(", {\"name\": \"count\", \"type\": \"int\"}");
        same(false, client.testCompatibility("java-value", breaking));
        same(true, client.testCompatibilityVerbose("java-value", breaking).get(0).contains("READER_FIELD_MISSING_DEFAULT_VALUE"));
        same(40901, codeOf(() -> client.register("java-value", breaking)));
        same("NONE", client.updateCompatibility("java-value", "NONE"));
        same("NONE", client.getCompatibility("java-value"));
        int second = client.register("java-value", breaking, true);
        same(second, other.getLatestSchemaMetadata("java-value").getId());
        same(List.of(1, 2), other.getAllVersions("java-value"));
        same(2, other.getVersion("java-value", breaking));
        same(List.of("java-value"), List.copyOf(other.getAllSubjectsById(id)));
        same(List.of("java-item", "java-value"), List.copyOf(other.getAllSubjectsByPrefix("java-")));
        same(3, other.getSchemas("java-", false, false).size());
        same(42206, codeOf(() -> client.deleteSubject("java-item")));
        same(2, client.deleteSchemaVersion("java-value", "2"));
        same(List.of(1), client.deleteSubject("java-value"));
        same(List.of(1, 2), client.deleteSubject("java-value", true));
        same(40401, codeOf(() -> client.getAllVersions("java-value")));

        var inContext = new CachedSchemaRegistryClient(url + "/contexts/.java", 100);
        same("IMPORT", inContext.setMode("IMPORT"));
        same(500, inContext.register("imported", new AvroSchema(ITEM), 7, 500));
        same(new AvroSchema(ITEM).rawSchema(), other.getSchemaBySubjectAndId(":.java:imported", 500).rawSchema());
        same("READWRITE", other.getMode());
    }

    private static AvroSchema order(String moreFields) {
        var references = List.of(new SchemaReference("shop.Item", "java-item", 1));
        return new AvroSchema(ORDER.formatted(moreFields), references, Map.of("shop.Item", ITEM), null);
    }

    private static int codeOf(java.util.concurrent.Callable<?> call) throws Exception {
        try {
            call.call();
            return 0;
        } catch (RestClientException refusal) {
            return refusal.getErrorCode();
        }
    }

    private static void same(Object expected, Object found) {
        if (!Objects.equals(expected, found)) throw new AssertionError("expected " + expected + ", found " + found);
    }
}
