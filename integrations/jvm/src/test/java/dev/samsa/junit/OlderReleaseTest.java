package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.*;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Map;
import org.junit.jupiter.api.Test;

@SamsaTest(kafkaVersion = "3.7", reset = SamsaTest.Reset.EACH_TEST)
class OlderReleaseTest {
  @Test
  void refusesAConfigOfALaterRelease(SamsaBroker samsa) {
    samsa.createTopic("old", 1, Map.of("retention.ms", Long.MAX_VALUE));
    var failure =
        assertThrows(SamsaException.class, () -> samsa.createTopic("new", 1, Map.of("compression.gzip.level", 5)));
    assertTrue(failure.getMessage().contains("Kafka 3.8 added it"), failure.getMessage());
  }

  @Test
  void theRegistryFailsOnceAndThenDecodesValues(SamsaBroker samsa) throws Exception {
    var register = HttpRequest.newBuilder(URI.create(samsa.schemaRegistryUrl() + "/subjects/ids-value/versions"))
        .POST(HttpRequest.BodyPublishers.ofString(Json.write(Map.of("schema", "\"long\"")))).build();
    var http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    samsa.inject(Fault.registryStatus(503).count(1));
    assertEquals(503, http.send(register, HttpResponse.BodyHandlers.ofString()).statusCode());
    assertEquals("{\"id\":1", http.send(register, HttpResponse.BodyHandlers.ofString()).body().substring(0, 7));

    samsa.produce(Message.to("ids").value(new byte[] {0, 0, 0, 0, 1, 10}));
    assertEquals("5", samsa.waitForDecodedRecords("ids", 1).get(0).value());
    assertEquals("5", samsa.decodedRecords("ids").get(0).value());
  }
}
