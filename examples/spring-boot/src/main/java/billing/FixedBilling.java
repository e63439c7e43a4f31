package billing;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.context.annotation.Profile;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.support.Acknowledgment;
import org.springframework.stereotype.Component;

/** Writes an invoice for each order. */
@Component
@Profile("fixed")
record FixedBilling(KafkaTemplate<String, String> kafka) {
  @KafkaListener(groupId = "billing", topics = "orders")
  void onOrder(ConsumerRecord<String, String> order, Acknowledgment offset) {
    kafka.send("invoices", order.key(), "invoice for " + order.value()).join();
    // Commit last. A crash can now repeat an invoice, but cannot lose one.
    offset.acknowledge();
  }
}
