import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The commands of actors.ts, on the Java client. */
public class Actors {
  public static void main(String[] args) throws Exception {
    Map<String, AtomicBoolean> stops = new HashMap<>();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    report("-", "ready");
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      Map<String, String> command = new HashMap<>();
      for (String word : line.split(" ")) command.put(word.split("=", 2)[0], word.split("=", 2)[1]);
      String id = command.get("id");
      if (command.get("do").equals("stop")) {
        stops.get(id).set(true);
        continue;
      }
      AtomicBoolean stop = new AtomicBoolean();
      stops.put(id, stop);
      new Thread(() -> run(command, stop)).start();
    }
    Runtime.getRuntime().halt(0);
  }

  static void run(Map<String, String> command, AtomicBoolean stop) {
    try {
      if (command.get("do").equals("consume")) consume(command, stop);
      else produce(command, stop);
    } catch (Exception failure) {
      report(command.get("id"), "error " + failure);
    }
    report(command.get("id"), "done");
  }

  static void report(String id, String event) {
    System.out.println(id + " " + event.replace('\n', ' '));
  }

  static Properties configFor(Map<String, String> command) {
    Properties config = new Properties();
    config.put("bootstrap.servers", command.get("address"));
    config.put("client.id", command.get("id"));
    config.put("metric.reporters", "");
    if (command.containsKey("tls")) {
      config.put("security.protocol", "SSL");
      config.put("ssl.truststore.type", "PEM");
      config.put("ssl.truststore.location", command.get("tls"));
    }
    if (command.containsKey("sasl")) {
      config.put("security.protocol", "SASL_PLAINTEXT");
      config.put("sasl.mechanism", "PLAIN");
      config.put("sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required"
          + " username=\"app\" password=\"" + command.get("sasl") + "\";");
    }
    return config;
  }

  static void consume(Map<String, String> command, AtomicBoolean stop) throws Exception {
    String commit = command.getOrDefault("commit", "auto");
    Properties config = configFor(command);
    config.put("group.id", command.get("group"));
    config.put("group.protocol", command.getOrDefault("protocol", "classic"));
    config.put("auto.offset.reset", command.getOrDefault("from", "earliest"));
    config.put("enable.auto.commit", commit.equals("auto"));
    config.put("isolation.level", "read_committed");
    if (command.containsKey("timeoutMs")) config.put("max.poll.interval.ms", command.get("timeoutMs"));
    if (command.containsKey("sessionMs")) config.put("session.timeout.ms", command.get("sessionMs"));
    while (!stop.get()) {
      try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
        consumer.subscribe(List.of(command.get("topics").split(",")));
        poll(consumer, command, commit, stop);
      }
    }
  }

  static void poll(KafkaConsumer<String, String> consumer, Map<String, String> command, String commit, AtomicBoolean stop)
      throws Exception {
    String onBad = command.getOrDefault("onBad", "");
    while (!stop.get()) {
      ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(300));
      try {
        for (ConsumerRecord<String, String> record : records) {
          report(command.get("id"), "record");
          TopicPartition partition = new TopicPartition(record.topic(), record.partition());
          if (record.value().equals("bad") && onBad.equals("restart")) return;
          if (record.value().equals("bad") && onBad.equals("retry")) {
            Thread.sleep(300);
            consumer.seek(partition, record.offset());
            break;
          }
          Thread.sleep(Long.parseLong(command.getOrDefault("workMs", "0")));
          if (commit.equals("record")) consumer.commitSync(Map.of(partition, new OffsetAndMetadata(record.offset() + 1)));
        }
        if (commit.equals("batch") && !records.isEmpty()) consumer.commitSync();
      } catch (CommitFailedException | RebalanceInProgressException failure) {
        report(command.get("id"), "error " + failure);
      }
    }
  }

  static void produce(Map<String, String> command, AtomicBoolean stop) throws Exception {
    byte[] value = command.containsKey("size")
        ? "x".repeat(Integer.parseInt(command.get("size"))).getBytes()
        : HexFormat.of().parseHex(command.getOrDefault("value", "6f6b"));
    Properties config = configFor(command);
    boolean isTransactional = command.containsKey("transaction");
    if (isTransactional) config.put("transactional.id", command.get("transaction"));
    KafkaProducer<String, byte[]> producer = null;
    try {
      for (int i = 0; i < Integer.parseInt(command.getOrDefault("count", "1")) && !stop.get(); i++) {
        if (producer == null || command.containsKey("isPerRecord")) {
          if (producer != null) producer.close();
          producer = new KafkaProducer<>(config, new StringSerializer(), new ByteArraySerializer());
          if (isTransactional) producer.initTransactions();
        }
        if (isTransactional) producer.beginTransaction();
        String key = command.containsKey("isKeyed") ? "customer-" + i : null;
        producer.send(new ProducerRecord<>(command.get("topic"), key, value)).get();
        if (isTransactional && !"abandon".equals(command.get("end"))) producer.commitTransaction();
        report(command.get("id"), "sent");
        Thread.sleep(Long.parseLong(command.getOrDefault("pauseMs", "0")));
      }
    } finally {
      // Without a timeout, close() would abort an open transaction.
      if (producer != null) producer.close(Duration.ZERO);
    }
  }
}
