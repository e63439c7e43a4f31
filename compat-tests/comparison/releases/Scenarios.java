import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.function.IntSupplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Responds to "ADDRESS SCENARIO" with the scenario's result, or with the class of its exception. */
public class Scenarios {
    private static final String TOPIC = "orders";
    private static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
    private static final Duration POLL = Duration.ofMillis(100);
    private static final CloseOptions AT_ONCE = CloseOptions.timeout(Duration.ZERO);
    private static final Map<String, Admin> ADMINS = new HashMap<>();

    public static void main(String[] args) throws Exception {
        Commands.serve(words -> {
            try {
                return run(words[0], words[1]);
            } catch (ExecutionException failure) {
                return failure.getCause().getClass().getSimpleName();
            } catch (KafkaException failure) {
                return failure.getClass().getSimpleName();
            }
        });
    }

    private static String run(String address, String scenario) throws Exception {
        switch (scenario) {
            case "transaction":
                return transaction(address);
            case "classic", "consumer":
                var config = consumerConfig(address, scenario);
                config.putAll(Map.of("group.protocol", scenario, "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
                var consumer = new KafkaConsumer<String, String>(config);
                try {
                    consumer.subscribe(List.of(TOPIC));
                    return untilRecords(() -> consumer.poll(POLL).count());
                } finally {
                    consumer.close(AT_ONCE);
                }
            case "share":
                var worker = new KafkaShareConsumer<String, String>(consumerConfig(address, scenario));
                try {
                    worker.subscribe(List.of(TOPIC));
                    return untilRecords(() -> worker.poll(POLL).count());
                } finally {
                    worker.close(Duration.ZERO);
                }
            default:
                call(ADMINS.computeIfAbsent(address, each -> Admin.create(Map.of("bootstrap.servers", each))), scenario).get();
                return "done";
        }
    }

    private static String transaction(String address) {
        Map<String, Object> config = Map.of("bootstrap.servers", address, "transactional.id", "java");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (var value : List.of("tea", "milk")) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(TOPIC, value));
                producer.sendOffsetsToTransaction(Map.of(PARTITION, new OffsetAndMetadata(1)), new ConsumerGroupMetadata("billing"));
                producer.commitTransaction();
            }
            return "done";
        }
    }

    private static Map<String, Object> consumerConfig(String address, String group) {
        return new HashMap<>(Map.of("bootstrap.servers", address, "group.id", group,
            "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
    }

    private static String untilRecords(IntSupplier poll) {
        for (long end = System.nanoTime() + Duration.ofSeconds(60).toNanos(); System.nanoTime() < end; ) {
            if (poll.getAsInt() > 0) return "done";
        }
        throw new IllegalStateException("the consumer has neither failed nor received a record");
    }

    private static KafkaFuture<?> call(Admin admin, String name) {
        var group = new ConfigResource(ConfigResource.Type.GROUP, "billing");
        return switch (name) {
            case "createTopic" -> createTopic(admin, TOPIC, Map.of());
            case "configOf3.8" -> createTopic(admin, name, Map.of("compression.gzip.level", "5"));
            case "configOf3.9" -> createTopic(admin, name, Map.of("remote.log.copy.disable", "false"));
            case "removedConfig" -> createTopic(admin, name, Map.of("message.downconversion.enable", "false"));
            case "describeTopics" -> admin.describeTopics(List.of(TOPIC)).allTopicNames();
            case "describeGroupConfigs" -> admin.describeConfigs(List.of(group)).all();
            case "alterGroupConfigs" -> admin.incrementalAlterConfigs(Map.of(group, List.of(
                new AlterConfigOp(new ConfigEntry("consumer.session.timeout.ms", "50000"), AlterConfigOp.OpType.SET)))).all();
            case "listConfigResources" -> admin.listConfigResources(Set.of(ConfigResource.Type.TOPIC), new ListConfigResourcesOptions()).all();
            case "listGroupsByType" -> admin.listGroups(new ListGroupsOptions().withTypes(Set.of(GroupType.SHARE))).all();
            case "describeConsumerGroups" -> admin.describeConsumerGroups(List.of("billing")).all();
            case "describeMissingGroup" -> admin.describeConsumerGroups(List.of("missing")).all();
            case "describeClassicGroups" -> admin.describeClassicGroups(List.of("billing")).all();
            case "describeShareGroups" -> admin.describeShareGroups(List.of("missing")).all();
            case "describeStreamsGroups" -> admin.describeStreamsGroups(List.of("missing")).all();
            case "listShareGroupOffsets" -> admin.listShareGroupOffsets(Map.of("missing", new ListShareGroupOffsetsSpec())).all();
            case "listTransactionsByDuration" -> admin.listTransactions(new ListTransactionsOptions().filterOnDuration(1)).all();
            case "listTransactionsByPattern" -> admin.listTransactions(new ListTransactionsOptions().filterOnTransactionalIdPattern("j.*")).all();
            case "latestTieredOffset" -> admin.listOffsets(Map.of(PARTITION, OffsetSpec.latestTiered())).all();
            case "pendingUploadOffset" -> admin.listOffsets(Map.of(PARTITION, OffsetSpec.earliestPendingUpload())).all();
            case "describeFencedBrokers" -> admin.describeCluster(new DescribeClusterOptions().includeFencedBrokers(true)).nodes();
            case "describeMetadataQuorum" -> admin.describeMetadataQuorum().quorumInfo();
            case "enableShareGroups" -> admin.updateFeatures(
                Map.of("share.version", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE)), new UpdateFeaturesOptions()).all();
            default -> throw new IllegalArgumentException(name);
        };
    }

    private static KafkaFuture<?> createTopic(Admin admin, String name, Map<String, String> configs) {
        return admin.createTopics(List.of(new NewTopic(name, 1, (short) 1).configs(configs))).all();
    }
}
