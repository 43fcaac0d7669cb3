import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.support.AmqpHeaders;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cloud.stream.function.StreamBridge;
import org.springframework.context.annotation.Bean;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;

/** A driver of application.ts for Spring Cloud Stream. */
@EnableAutoConfiguration
public class StreamDriver {
  /** Each is a property below `spring.cloud`. */
  static final List<String> SERVICE = List.of(
      "function.definition=note;upper;grouped;anonymous;risky;dead;part",
      "stream.bindings.note-in-0.destination=notes",
      "stream.bindings.note-in-0.group=shop",
      "stream.bindings.upper-in-0.destination=words",
      "stream.bindings.upper-in-0.group=shop",
      "stream.bindings.upper-out-0.destination=shouts",
      "stream.bindings.grouped-in-0.destination=shouts",
      "stream.bindings.grouped-in-0.group=shop",
      "stream.bindings.anonymous-in-0.destination=shouts",
      "stream.bindings.risky-in-0.destination=risks",
      "stream.bindings.risky-in-0.group=shop",
      "stream.rabbit.bindings.risky-in-0.consumer.auto-bind-dlq=true",
      "stream.bindings.dead-in-0.destination=risks.shop.dlq",
      "stream.bindings.dead-in-0.group=risks.shop.dlq",
      "stream.rabbit.bindings.dead-in-0.consumer.queue-name-group-only=true",
      "stream.rabbit.bindings.dead-in-0.consumer.bind-queue=false",
      "stream.bindings.part-in-0.destination=parts",
      "stream.bindings.part-in-0.group=shop",
      "stream.bindings.part-in-0.consumer.partitioned=true",
      "stream.bindings.part-in-0.consumer.instance-index=1");
  static final List<String> CALLER = List.of(
      "stream.function.autodetect=false",
      "stream.bindings.parts.producer.partition-key-expression=headers.key",
      "stream.bindings.parts.producer.partition-count=2",
      "stream.rabbit.bindings.notes.producer.use-confirm-header=true");

  @Bean Consumer<String> note() { return number -> System.out.println("read " + number); }
  @Bean Function<String, String> upper() { return String::toUpperCase; }
  @Bean Consumer<String> grouped() { return word -> System.out.println("saw group " + word); }
  @Bean Consumer<String> anonymous() { return word -> System.out.println("saw anonymous " + word); }
  @Bean Consumer<String> risky() { return word -> { throw new IllegalStateException("the handler fails"); }; }
  @Bean Consumer<String> part() { return word -> System.out.println("saw partition " + word); }

  @Bean Consumer<Message<String>> dead() {
    return letter -> System.out.println("saw dead letter " + letter.getPayload() + " from " + letter.getHeaders().get("x-original-exchange")
        + ", with a stack trace " + letter.getHeaders().containsKey("x-exception-stacktrace"));
  }

  public static void main(String[] args) throws Exception {
    var command = args[0];
    var application = new SpringApplicationBuilder(StreamDriver.class)
        .properties("spring.rabbitmq.addresses=" + args[1], "spring.main.banner-mode=off", "spring.main.web-application-type=none",
            "logging.level.root=warn");
    for (var property : command.equals("serve") ? SERVICE : CALLER) application.properties("spring.cloud." + property);
    if (command.equals("produce")) application.properties("spring.rabbitmq.publisher-confirm-type=correlated", "spring.rabbitmq.publisher-returns=true");
    var context = application.run();
    var bridge = context.getBean(StreamBridge.class);
    switch (command) {
      case "serve" -> System.out.println("started");
      case "produce" -> produce(bridge);
      default -> {
        bridge.send("words", "book");
        bridge.send("risks", "bomb");
        for (int key = 0; key < 4; key++) bridge.send("parts", MessageBuilder.withPayload("key " + key).setHeader("key", key).build());
        context.close();
      }
    }
  }

  static void produce(StreamBridge bridge) throws InterruptedException {
    for (int number = 1; ; number++) {
      var correlation = new CorrelationData();
      try {
        bridge.send("notes", MessageBuilder.withPayload("" + number).setHeader(AmqpHeaders.PUBLISH_CONFIRM_CORRELATION, correlation).build());
        if (correlation.getFuture().get(60, TimeUnit.SECONDS).ack()) System.out.println("acked " + number);
      } catch (Exception error) {
        System.err.println(error);
      }
      Thread.sleep(20);
    }
  }
}
