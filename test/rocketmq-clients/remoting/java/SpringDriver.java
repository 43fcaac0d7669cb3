import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.*;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.*;
import org.apache.rocketmq.spring.autoconfigure.RocketMQAutoConfiguration;
import org.apache.rocketmq.spring.core.*;
import org.apache.rocketmq.spring.support.RocketMQHeaders;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.Banner;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;

/**
 * Makes each producer and push consumer of ../driver.ts a Spring Boot application, with a RocketMQTemplate or an
 * annotated listener. Lite pull consumers are those of the starter's rocketmq-client.
 */
public class SpringDriver extends RemotingDriver {
  @ImportAutoConfiguration(RocketMQAutoConfiguration.class)
  public static class Application {}

  public static class Listener implements RocketMQListener<MessageExt>, RocketMQPushConsumerLifecycleListener {
    @Autowired Call opening;

    public void onMessage(MessageExt message) {
      if (!succeeds(opening, message)) throw new IllegalStateException("the scenario fails this message");
    }

    public void prepareStart(DefaultMQPushConsumer consumer) { prepare(consumer, opening); }
  }

  @RocketMQMessageListener(
      topic = "${my.topic}", consumerGroup = "${my.group}", selectorExpression = "${my.filter}", namespace = "${my.namespace}", tlsEnable = "${my.tls}")
  public static class Concurrent extends Listener {}

  @RocketMQMessageListener(topic = "${my.topic}", consumerGroup = "${my.group}", consumeMode = ConsumeMode.ORDERLY)
  public static class Orderly extends Listener {}

  @RocketMQMessageListener(topic = "${my.topic}", consumerGroup = "${my.group}", messageModel = MessageModel.BROADCASTING)
  public static class Broadcasting extends Listener {}

  @RocketMQMessageListener(topic = "${my.topic}", consumerGroup = "${my.group}", selectorExpression = "${my.filter}", selectorType = SelectorType.SQL92)
  public static class Sql extends Listener {}

  @RocketMQTransactionListener
  public static class Checker implements RocketMQLocalTransactionListener {
    @Autowired Call opening;

    public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object outcome) {
      return RocketMQLocalTransactionState.valueOf((String) outcome);
    }

    public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
      return RocketMQLocalTransactionState.valueOf(ask(opening, Map.of("body", new String((byte[]) message.getPayload(), ISO_8859_1))));
    }
  }

  static final long TIMEOUT_MS = 3000;

  public static void main(String[] args) {
    new SpringDriver().run();
  }

  @Override
  Object producer(Call call) {
    var properties = new HashMap<String, Object>(Map.of("rocketmq.producer.group", call.group(), "rocketmq.producer.tls-enable", call.tls()));
    if (call.namespace() != null) properties.put("rocketmq.producer.namespace", call.namespace());
    return call.op().equals("producer") ? start(call, "producer", properties) : start(call, "producer", properties, Checker.class);
  }

  @Override
  Object push(Call call) {
    var properties = new HashMap<String, Object>(Map.of(
        "my.topic", call.topic(), "my.group", call.group(), "my.filter", call.filter(), "my.tls", call.tls(),
        "my.namespace", Objects.toString(call.namespace(), "")));
    return start(call, "consumer", properties, call.orderly() ? Orderly.class : call.broadcasting() ? Broadcasting.class : call.sql() ? Sql.class : Concurrent.class);
  }

  @Override
  DefaultMQProducer producerOf(Object client) {
    return templateOf(client).getProducer();
  }

  @Override
  SendResult send(Object client, Call call) throws Exception {
    var template = templateOf(client);
    var first = call.messages().get(0);
    var destination = first.tag() == null ? call.topic() : call.topic() + ":" + first.tag();
    var messages = call.messages().stream().map(SpringDriver::springMessageOf).toList();
    var message = messages.get(0);
    switch (call.mode()) {
      case "batch" -> { return template.syncSend(destination, messages); }
      case "oneWay" -> { template.sendOneWay(destination, message); return null; }
      case "async" -> { var sending = new Sending(); template.asyncSend(destination, message, sending); return sending.get(); }
    }
    if (first.local() != null) return template.sendMessageInTransaction(destination, message, first.local());
    if (first.deliverAtMs() != null) return template.syncSendDeliverTimeMills(destination, message, first.deliverAtMs());
    // The hash code of the digit n is 48 + n, which chooses queue n of up to four.
    if (first.queue() != null) return template.syncSendOrderly(destination, message, first.queue().toString(), TIMEOUT_MS, first.delayLevel());
    return template.syncSend(destination, message, TIMEOUT_MS, first.delayLevel());
  }

  @Override
  void close(Object client) throws Exception {
    if (client instanceof ConfigurableApplicationContext application) application.close();
    else super.close(client);
  }

  static Object start(Call call, String role, Map<String, Object> properties, Class<?>... beans) {
    properties.putAll(Map.of("rocketmq.name-server", call.address(), "logging.level.root", "error"));
    if (call.key() != null) properties.putAll(Map.of("rocketmq." + role + ".access-key", call.key().id(), "rocketmq." + role + ".secret-key", call.key().secret()));
    return new SpringApplicationBuilder(Application.class).sources(beans).properties(properties).bannerMode(Banner.Mode.OFF)
        .initializers((ConfigurableApplicationContext application) -> application.getBeanFactory().registerSingleton("opening", call)).run();
  }

  static RocketMQTemplate templateOf(Object client) {
    return ((ConfigurableApplicationContext) client).getBean(RocketMQTemplate.class);
  }

  static Message<byte[]> springMessageOf(Outgoing outgoing) {
    return MessageBuilder.withPayload(outgoing.body().getBytes(ISO_8859_1)).copyHeaders(outgoing.properties())
        .setHeader(RocketMQHeaders.KEYS, outgoing.keys()).build();
  }
}
