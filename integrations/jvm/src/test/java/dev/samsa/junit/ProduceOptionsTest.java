package dev.samsa.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32;
import org.junit.jupiter.api.Test;

@SamsaTest
class ProduceOptionsTest {
  @Test
  void valuesAreEncodedWithASchema(SamsaBroker samsa) {
    for (var schema : List.of(Schema.avro("\"int\""), Schema.registered().version(1), Schema.id(1))) {
      samsa.produce(Message.to("prices").value("250"), new ProduceOptions().valueSchema(schema));
    }
    // The magic byte, schema ID 1, and 250 as a zigzag varint.
    var stored = samsa.records("prices").stream().map(each -> HexFormat.of().formatHex(each.valueBytes())).toList();
    assertEquals(List.of("0000000001f403", "0000000001f403", "0000000001f403"), stored);
  }

  @Test
  void keysCanBePlacedAsByLibrdkafka(SamsaBroker samsa) {
    samsa.createTopic("orders", 7);
    var options = new ProduceOptions().partitioner("consistent_random").acks(1).timeout(Duration.ofSeconds(30));
    for (byte key = 0; key < 10; key++) {
      var hash = new CRC32();
      hash.update(key);
      assertEquals(hash.getValue() % 7, samsa.produce(Message.to("orders").key(new byte[] {key}), options).partition());
    }
  }

  @Test
  void messagesCanBeDelayed(SamsaBroker samsa) {
    samsa.produce(Message.to("reminders").value("later").deliverAt(samsa.now().plus(Duration.ofHours(2))));
    samsa.produce(Message.to("reminders").value("soon").delay(Duration.ofHours(1)));
    assertEquals(List.of(), samsa.records("reminders"));
    samsa.advanceClock(Duration.ofHours(3));
    assertEquals(2, samsa.waitForRecords("reminders", 2).size());
  }

  @Test
  void aMissingTopicNeedNotBeCreated(SamsaBroker samsa) {
    var options = new ProduceOptions().allowAutoTopicCreation(false);
    assertThrows(SamsaException.class, () -> samsa.produce(Message.to("missing"), options));
  }
}
