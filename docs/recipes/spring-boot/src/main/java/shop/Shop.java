package shop;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.messaging.handler.annotation.SendTo;

@SpringBootApplication
public class Shop {
  final BlockingQueue<String> orders = new LinkedBlockingQueue<>();

  @KafkaListener(id = "shop", topics = "orders", properties = "auto.offset.reset=earliest")
  @SendTo("invoices")
  String onOrder(String order) {
    orders.add(order);
    return "3 EUR for " + order;
  }
}
