package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.*;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StartTest {
  @Test
  void readsFilesAndClosesIdempotently(@TempDir Path directory) throws Exception {
    var init = Files.writeString(directory.resolve("my init.json"), "{\"topics\": [{\"name\": \"from-file\"}]}");
    var builder = SamsaBroker.builder().init(init.toString()).configFile("broker.properties").temporaryStorage();
    SamsaBroker closed;
    try (var samsa = builder.start()) {
      assertEquals(4, samsa.describeTopic("from-file").partitions().size());
      closed = samsa;
    }
    closed.close();
    assertEquals("GET /topics failed: Samsa has exited with code 0",
        assertThrows(SamsaException.class, closed::topics).getMessage());
  }

  @Test
  void aFailedStartReportsTheReason() {
    var failure = assertThrows(SamsaException.class, SamsaBroker.builder().config("num.partition", 2)::start);
    assertTrue(failure.getMessage().contains("num.partitions"), failure.getMessage());
  }

  @Test
  void aMissingInitFileIsReported() {
    var failure = assertThrows(SamsaException.class, SamsaBroker.builder().init("missing.yaml")::start);
    assertEquals("there is no file or classpath resource missing.yaml", failure.getMessage());
  }

  @Test
  void initAcceptsAResourceInAJar(@TempDir Path directory) throws Exception {
    var jar = directory.resolve("fixtures.jar");
    try (var zip = new ZipOutputStream(Files.newOutputStream(jar))) {
      zip.putNextEntry(new ZipEntry("kafka/init.yaml"));
      zip.write("topics: [{name: from-jar}]".getBytes());
    }
    var original = Thread.currentThread().getContextClassLoader();
    try (var loader = new URLClassLoader(new URL[] {jar.toUri().toURL()})) {
      Thread.currentThread().setContextClassLoader(loader);
      try (var samsa = SamsaBroker.builder().init("classpath:/kafka/init.yaml").start()) {
        assertEquals(List.of("from-jar"), samsa.topics());
      }
    } finally {
      Thread.currentThread().setContextClassLoader(original);
    }
  }
}
