import java.math.BigDecimal;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.util.backoff.FixedBackOff;

/** `SpringBilling ADDRESS TOPIC`: a listener that fails on any value that is not a number, until it is stopped. */
public final class SpringBilling {
  public static void main(String[] args) {
    Map<String, Object> producer = Map.of("bootstrap.servers", args[0]);
    Map<String, Object> consumer =
        Map.of("bootstrap.servers", args[0], "group.id", "billing", "auto.offset.reset", "earliest");
    var template =
        new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(producer, new StringSerializer(), new StringSerializer()));
    var properties = new ContainerProperties(args[1]);
    properties.setMessageListener((MessageListener<String, String>) record -> new BigDecimal(record.value()));
    var container =
        new KafkaMessageListenerContainer<>(
            new DefaultKafkaConsumerFactory<>(consumer, new StringDeserializer(), new StringDeserializer()), properties);
    container.setCommonErrorHandler(
        new DefaultErrorHandler(new DeadLetterPublishingRecoverer(template), new FixedBackOff(0, 0)));
    container.start();
  }
}
