package dev.samsa.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Starts a Kafka broker for a test class. Constructors, lifecycle methods and tests can declare a {@link SamsaBroker}
 * parameter, or a {@link SamsaCluster} if {@link #brokers()} is set.
 *
 * <p>In a Spring test, the broker belongs to the application context, and is cached and closed with it. It is a bean,
 * and its address is in {@code spring.kafka.bootstrap-servers} and {@code spring.embedded.kafka.brokers}. The string
 * attributes of this annotation can contain <code>${placeholders}</code> there.
 *
 * <p>In a Spring test, and in any test that has spring-kafka-test on its classpath, the defaults are those of
 * {@code @EmbeddedKafka}: two partitions, no resets, and node ID 0 for a single broker. Without an application context,
 * an {@code EmbeddedKafkaBroker} parameter, {@code EmbeddedKafkaCondition.getBroker()} and the system properties work
 * as they do with {@code @EmbeddedKafka}.
 *
 * <p>After each test, faults are removed, and killed or isolated brokers are brought back. The test fails if a fault
 * never fired. With parallel execution, tests that share a broker run one at a time.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
// In a single @ExtendWith, both classes would have to load before the check could run.
@ExtendWith(VersionCheck.class)
@ExtendWith(SamsaExtension.class)
public @interface SamsaTest {
  /** Starts a {@link SamsaCluster} of this size. By default there is a single broker, which cannot be killed. */
  int brokers() default 0;

  /** The Apache Kafka release to act as, such as {@code 3.7}. By default, the newest. */
  String kafkaVersion() default "";

  /** Topics that exist from the start and after each reset. */
  String[] topics() default {};

  /**
   * The partition count of {@link #topics()} and of automatically created topics. The default is 1, or 2 with the
   * defaults of {@code @EmbeddedKafka}.
   */
  int partitions() default 0;

  /** Broker configs as {@code key=value}. An unknown key makes startup fail. */
  String[] brokerProperties() default {};

  /** A file or classpath resource with broker configs. {@link #brokerProperties()} take precedence. */
  String brokerPropertiesLocation() default "";

  /** A file or classpath resource that declares the initial state. See {@link SamsaBroker.Builder#init(String)}. */
  String init() default "";

  /** The Spring property that receives the bootstrap servers. */
  String bootstrapServersProperty() default "spring.kafka.bootstrap-servers";

  /** Whether each test starts with an empty broker. */
  Reset reset() default Reset.DEFAULT;

  /** When {@link SamsaBroker#reset()} is called automatically. */
  enum Reset {
    /** {@link #EACH_TEST}, or {@link #NEVER} with the defaults of {@code @EmbeddedKafka}. */
    DEFAULT,
    /** Before each test and its {@code @BeforeEach} methods. This also removes what {@code @BeforeAll} created. */
    EACH_TEST,
    /** Tests see the records and groups of earlier tests. */
    NEVER
  }
}
