import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A billing service on the Java client: {@code Billing DESIGN buggy|fixed}. applications.ts describes the designs. */
public class Billing {
  static boolean isBuggy;
  static volatile boolean isRunning = true;
  static KafkaConsumer<String, String> consumer;
  static KafkaProducer<String, String> producer;
  static final ExecutorService pool = Executors.newFixedThreadPool(4);
  /** When no-flush-on-exit flushes and commits next; 0 if it has nothing to commit. */
  static long flushAtMs;

  public static void main(String[] args) {
    var stopped = new CountDownLatch(1);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      isRunning = false;
      try {
        stopped.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }));
    try {
      isBuggy = args[1].equals("buggy");
      run(args[0]);
      stopped.countDown();
    } catch (Exception e) {
      exit(e);
    }
  }

  static void exit(Exception e) {
    e.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  static void run(String design) throws Exception {
    var env = System.getenv();
    var reading = new Properties();
    reading.put("bootstrap.servers", env.get("KAFKA_BOOTSTRAP_SERVERS"));
    var writing = (Properties) reading.clone();
    reading.put("group.id", "billing");
    reading.put("auto.offset.reset", "earliest");
    reading.put("max.poll.records", 3);
    reading.put("enable.auto.commit", design.equals("worker-pool"));
    if (env.containsKey("SESSION_TIMEOUT_MS")) reading.put("session.timeout.ms", env.get("SESSION_TIMEOUT_MS"));
    if (env.containsKey("GROUP_PROTOCOL")) reading.put("group.protocol", env.get("GROUP_PROTOCOL"));
    if (design.equals("outside-transaction")) writing.put("transactional.id", "billing");
    consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
    producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
    if (design.equals("outside-transaction")) producer.initTransactions();
    consumer.subscribe(List.of("orders"));
    while (isRunning) {
      var orders = consumer.poll(Duration.ofMillis(100));
      if (!orders.isEmpty()) handle(design, orders);
      if (flushAtMs != 0 && System.currentTimeMillis() > flushAtMs) {
        producer.flush();
        commit();
        flushAtMs = 0;
      }
    }
    if (flushAtMs != 0) {
      if (!isBuggy) producer.flush();
      commit();
    }
    pool.shutdown();
    pool.awaitTermination(1, TimeUnit.MINUTES);
    consumer.close();
  }

  static void handle(String design, ConsumerRecords<String, String> orders) throws Exception {
    switch (design) {
      case "commit-first" -> {
        if (isBuggy) commit();
        for (var order : orders) send(order).get();
        if (!isBuggy) commit();
      }
      case "worker-pool" -> {
        var futures = new ArrayList<Future<?>>();
        for (var order : orders) futures.add(pool.submit(() -> send(order).get()));
        if (!isBuggy) for (var future : futures) future.get();
      }
      case "no-flush" -> {
        for (var order : orders) send(order);
        if (!isBuggy) producer.flush();
        commit();
      }
      case "no-flush-on-exit" -> {
        for (var order : orders) send(order);
        if (flushAtMs == 0) flushAtMs = System.currentTimeMillis() + 3000;
      }
      case "swallowed-error" -> {
        for (var order : orders) {
          if (!isBuggy) send(order);
          else producer.send(new ProducerRecord<>("invoices", order.key(), "invoice for " + order.value()));
        }
        producer.flush();
        commit();
      }
      case "database" -> {
        for (var order : orders) {
          Thread.sleep(10);
          var draft = Files.writeString(Path.of(System.getenv("DATABASE"), "." + UUID.randomUUID()), order.key());
          var row = draft.resolveSibling(isBuggy ? UUID.randomUUID().toString() : order.key());
          Files.move(draft, row, StandardCopyOption.ATOMIC_MOVE);
        }
        commit();
      }
      case "outside-transaction" -> {
        producer.beginTransaction();
        for (var order : orders) send(order);
        if (!isBuggy) producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
        if (isBuggy) commit();
      }
      default -> throw new IllegalArgumentException(design);
    }
  }

  static Future<?> send(ConsumerRecord<String, String> order) throws InterruptedException {
    Thread.sleep(10);
    var invoice = new ProducerRecord<>("invoices", order.key(), "invoice for " + order.value());
    return producer.send(invoice, (metadata, e) -> {
      if (e != null) exit(e);
    });
  }

  static void commit() {
    try {
      consumer.commitSync();
    } catch (CommitFailedException | RebalanceInProgressException e) {
      System.err.println("the records will be delivered again: " + e);
    }
  }
}
