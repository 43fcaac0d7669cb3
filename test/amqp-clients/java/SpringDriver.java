import java.util.concurrent.TimeUnit;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.core.MessageListener;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.rabbit.connection.AbstractConnectionFactory.AddressShuffleMode;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** A driver of survive.ts, with the further command `features`. */
public class SpringDriver {
  public static void main(String[] args) throws Exception {
    var factory = new CachingConnectionFactory();
    factory.setAddresses(args[1].replace("amqp://guest:guest@", ""));
    factory.setAddressShuffleMode(AddressShuffleMode.NONE);
    if (args[0].equals("produce")) factory.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
    if (!args[0].equals("features")) factory.addConnectionListener(connection -> System.out.println("connected"));
    var queue = args[2];
    var admin = new RabbitAdmin(factory);
    admin.declareQueue(QueueBuilder.durable(queue + ".dead").build());
    admin.declareQueue(QueueBuilder.durable(queue).quorum().deadLetterExchange("").deadLetterRoutingKey(queue + ".dead").build());
    switch (args[0]) {
      case "produce" -> produce(new RabbitTemplate(factory), queue);
      case "consume" -> listen(factory, queue, false, SpringDriver::note);
      default -> features(factory, queue);
    }
  }

  static void produce(RabbitTemplate template, String queue) throws Exception {
    for (int number = 0; ; number++) {
      try {
        var correlation = new CorrelationData();
        template.convertAndSend("", queue, "" + number, correlation);
        if (correlation.getFuture().get(1, TimeUnit.MINUTES).ack()) System.out.println("acked " + number);
      } catch (AmqpException error) {
        System.err.println(error);
      }
      Thread.sleep(5);
    }
  }

  static void note(Message message) {
    System.out.println("read " + new String(message.getBody()) + " " + (message.getMessageProperties().isRedelivered() ? 1 : 0));
  }

  static void listen(CachingConnectionFactory factory, String queue, boolean isTransacted, MessageListener listener) {
    var container = new SimpleMessageListenerContainer(factory);
    container.setQueueNames(queue);
    container.setChannelTransacted(isTransacted);
    container.setRecoveryInterval(100);
    container.setMessageListener(listener);
    container.start();
  }

  /** The listener's template shares its transaction, so the copy of a rejected request is rolled back. */
  static void features(CachingConnectionFactory factory, String queue) {
    var transacted = new RabbitTemplate(factory);
    transacted.setChannelTransacted(true);
    listen(factory, queue, true, request -> {
      var text = new String(request.getBody());
      transacted.convertAndSend("", queue + ".dead", "copy of " + text);
      if (text.equals("bad")) throw new AmqpRejectAndDontRequeueException("rejected");
      transacted.convertAndSend("", request.getMessageProperties().getReplyTo(), text.toUpperCase(), reply -> {
        reply.getMessageProperties().setCorrelationId(request.getMessageProperties().getCorrelationId());
        return reply;
      });
    });
    var template = new RabbitTemplate(factory);
    template.setReplyTimeout(60_000);
    System.out.println(template.convertSendAndReceive("", queue, "good"));
    System.out.println(template.receiveAndConvert(queue + ".dead", 60_000));
    template.convertAndSend("", queue, "bad");
    var letter = template.receive(queue + ".dead", 60_000);
    System.out.println(new String(letter.getBody()) + " " + letter.getMessageProperties().getXDeathHeader().get(0).get("reason"));
    System.exit(0);
  }
}
