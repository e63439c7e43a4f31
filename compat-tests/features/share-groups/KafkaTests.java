import static org.mockito.Mockito.mock;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.annotation.Annotation;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import kafka.network.SocketServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaBroker;
import kafka.server.KafkaConfig;
import kafka.utils.TestUtils$;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicListing;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.test.ClusterInstance;
import org.apache.kafka.common.test.api.ClusterConfigProperty;
import org.apache.kafka.common.test.api.ClusterFeature;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTestDefaults;
import org.apache.kafka.common.test.api.ClusterTests;
import org.apache.kafka.controller.Controller;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.mockito.invocation.InvocationOnMock;
import scala.jdk.javaapi.CollectionConverters;

/**
 * CLASS…: runs Apache Kafka's own tests, unchanged, against brokers in another process. Only what reaches into a broker's
 * objects is replaced: the cluster, and the helpers that wait for topics. Asks kafka-tests.test.ts for brokers with lines that begin
 * with `?`, prints the names of the tests, and then runs each test whose name it reads, responding with `ok` or `error …`.
 */
public final class KafkaTests {
    private static final BufferedReader ANSWERS = new BufferedReader(new InputStreamReader(System.in));
    /** Of the current cluster, by node id. */
    private static final Map<Integer, Integer> PORTS = new TreeMap<>();

    public static void main(String[] classes) throws Exception {
        replaceHelpers();
        Map<String, Callable<String>> tests = new TreeMap<>();
        for (String name : classes) {
            Class<?> suite = Class.forName(name);
            for (Method method : suite.getMethods()) {
                ClusterTests several = method.getAnnotation(ClusterTests.class);
                ClusterTest[] variants = several == null ? method.getAnnotationsByType(ClusterTest.class) : several.value();
                for (int at = 0; at < variants.length; at++) {
                    ClusterTest variant = variants[at];
                    tests.put(suite.getSimpleName() + "." + method.getName() + " " + (at + 1), () -> run(suite, method, variant));
                }
            }
        }
        System.out.println("ok " + String.join("\t", tests.keySet()));
        for (String name; (name = ANSWERS.readLine()) != null; ) System.out.println(tests.get(name).call());
        Runtime.getRuntime().halt(0);
    }

    private static String run(Class<?> suite, Method method, ClusterTest variant) throws Exception {
        ClusterTestDefaults defaults = suite.getAnnotation(ClusterTestDefaults.class);
        // Samsa's default is 0, and the tests go by that of Apache Kafka.
        Map<String, String> settings = new TreeMap<>(Map.of("group.share.assignment.interval.ms", "1000"));
        for (ClusterConfigProperty[] properties : List.of(defaults.serverProperties(), variant.serverProperties())) {
            for (ClusterConfigProperty property : properties) settings.put(property.key(), property.value());
        }
        String words = settings.entrySet().stream().map(Object::toString).collect(Collectors.joining(" "));
        PORTS.clear();
        for (String port : ask("begin " + Math.max(variant.brokers(), defaults.brokers()) + " " + words).split(" ")) {
            PORTS.put(PORTS.size() + 1, Integer.valueOf(port));
        }
        for (ClusterFeature feature : variant.features()) {
            FeatureUpdate update = new FeatureUpdate(feature.version(), FeatureUpdate.UpgradeType.SAFE_DOWNGRADE);
            try (Admin admin = admin()) {
                admin.updateFeatures(Map.of(feature.feature().featureName(), update), new UpdateFeaturesOptions()).all().get();
            }
        }
        String result = "ok";
        Object test = suite.getConstructor(ClusterInstance.class).newInstance(cluster(settings));
        try {
            callAll(test, BeforeEach.class);
            method.invoke(test);
        } catch (InvocationTargetException failure) {
            Throwable cause = failure;
            while (cause instanceof InvocationTargetException) cause = cause.getCause();
            List<StackTraceElement> places = Arrays.stream(cause.getStackTrace())
                .filter(place -> place.getClassName().startsWith("kafka.server.Share")).toList();
            result = ("error " + cause + " at " + places).replace('\n', ' ');
        }
        callAll(test, AfterEach.class);
        return result;
    }

    private static void callAll(Object test, Class<? extends Annotation> kind) throws Exception {
        for (Method method : test.getClass().getMethods()) if (method.isAnnotationPresent(kind)) method.invoke(test);
    }

    private static String ask(String question) throws Exception {
        System.out.println("?" + question);
        return ANSWERS.readLine();
    }

    /** For methods without a result. */
    private static Void order(String what) throws Exception {
        ask(what);
        return null;
    }

    private static String addresses() {
        return PORTS.values().stream().map(port -> "127.0.0.1:" + port).collect(Collectors.joining(","));
    }

    private static Admin admin() {
        return Admin.create(Map.of("bootstrap.servers", addresses()));
    }

    private static ClusterInstance cluster(Map<String, String> settings) throws Exception {
        Map<Integer, KafkaBroker> brokers = new TreeMap<>();
        PORTS.forEach((id, port) -> brokers.put(id, broker(id, port, settings)));
        Controller controller = mock(Controller.class, call -> {
            try (Admin admin = admin()) {
                return CompletableFuture.completedFuture(admin.listTopics().listings().get().stream()
                    .collect(Collectors.toMap(TopicListing::name, TopicListing::topicId)));
            }
        });
        ControllerServer server = mock(ControllerServer.class, call -> controller);
        return mock(ClusterInstance.class, call -> switch (call.getMethod().getName()) {
            case "admin" -> admin();
            case "bootstrapServers" -> addresses();
            case "brokerBoundPorts" -> new ArrayList<>(PORTS.values());
            case "brokers" -> brokers;
            case "controllers" -> Map.of(1, server);
            case "controllerIds" -> Set.of(1);
            case "clientListener" -> new ListenerName("PLAINTEXT");
            case "shutdownBroker" -> order("stop " + call.getArgument(0));
            case "startBroker" -> order("start " + call.getArgument(0));
            case "waitTopicCreation" -> order("leaders " + call.getArgument(0));
            default -> throw new UnsupportedOperationException(call.getMethod().toString());
        });
    }

    private static KafkaBroker broker(int id, int port, Map<String, String> settings) {
        Map<String, String> all = new HashMap<>(settings);
        all.putAll(Map.of("node.id", "" + id, "process.roles", "broker", "controller.listener.names", "CONTROLLER",
            "controller.quorum.voters", "99@localhost:1"));
        KafkaConfig config = new KafkaConfig(all, false);
        SocketServer sockets = mock(SocketServer.class, call -> port);
        return mock(KafkaBroker.class, call -> call.getMethod().getName().equals("config") ? config : sockets);
    }

    /** The helpers are a Scala object, which its callers take from a final field. */
    private static void replaceHelpers() throws Exception {
        TestUtils$ real = TestUtils$.MODULE$;
        TestUtils$ helpers = mock(TestUtils$.class, call -> help(real, call));
        Field field = TestUtils$.class.getField("MODULE$");
        Field access = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
        access.setAccessible(true);
        sun.misc.Unsafe unsafe = (sun.misc.Unsafe) access.get(null);
        unsafe.putObject(unsafe.staticFieldBase(field), unsafe.staticFieldOffset(field), helpers);
    }

    private static Object help(TestUtils$ real, InvocationOnMock call) throws Throwable {
        switch (call.getMethod().getName()) {
            case "createOffsetsTopicWithAdmin":
                return create(call.getArgument(0), "__consumer_offsets", 1, 1);
            case "createTopicWithAdmin":
                return create(call.getArgument(0), call.getArgument(1), call.getArgument(4), call.getArgument(5));
            case "deleteTopicWithAdmin":
                return call.<Admin>getArgument(0).deleteTopics(List.of(call.<String>getArgument(1))).all().get();
            default:
                return call.getMethod().invoke(real, call.getRawArguments());
        }
    }

    private static Object create(Admin admin, String topic, int partitions, int replicas) throws Exception {
        admin.createTopics(List.of(new NewTopic(topic, partitions, (short) replicas))).all().get();
        return leaders(topic);
    }

    /** Waits until all brokers know the topic. Returns its leaders by partition. */
    private static Object leaders(String topic) throws Exception {
        Map<Integer, Integer> leaders = new HashMap<>();
        for (String leader : ask("leaders " + topic).split(" ")) leaders.put(leaders.size(), Integer.valueOf(leader));
        return scala.collection.immutable.Map.from(CollectionConverters.asScala(leaders));
    }
}
