package dev.samsa.junit;

import org.junit.jupiter.api.extension.Extension;

/**
 * Explains which library is too old, before the JVM fails to link against it. This is a separate extension because
 * {@link SamsaExtension} itself cannot be loaded with an old JUnit.
 */
final class VersionCheck implements Extension {
  VersionCheck() {
    if (load("org.junit.jupiter.api.extension.TestInstancePreConstructCallback") == null) throw tooOld("JUnit 5.10");
    var embeddedKafka = load("org.springframework.kafka.test.EmbeddedKafkaBroker");
    if (embeddedKafka != null && !embeddedKafka.isInterface()) throw tooOld("spring-kafka-test 3.1");
  }

  /** Returns null if the class is not on the classpath. */
  private static Class<?> load(String name) {
    try {
      return Class.forName(name, false, VersionCheck.class.getClassLoader());
    } catch (ClassNotFoundException e) {
      return null;
    }
  }

  private static SamsaException tooOld(String library) {
    return new SamsaException("@SamsaTest needs " + library + " or later, as in Spring Boot 3.2, but the classpath has "
        + "an older version. Upgrade, or remove @SamsaTest, call SamsaBroker.builder().start(), and pass its "
        + "bootstrapServers() to your application");
  }
}
