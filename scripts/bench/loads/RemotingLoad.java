import java.nio.ByteBuffer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.exception.*;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.exception.RemotingException;

/** Runs RocketmqTurns with the Remoting client and its default settings. The arguments are the name servers, the topic, the group and the number of senders. */
public class RemotingLoad {
  public static void main(String[] args) {
    RocketmqTurns.serve(Integer.parseInt(args[3]), () -> {
      var producer = new DefaultMQProducer("senders");
      producer.setNamesrvAddr(args[0]);
      producer.start();
      var consumer = new DefaultMQPushConsumer(args[2]);
      consumer.setNamesrvAddr(args[0]);
      consumer.subscribe(args[1], "*");
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        for (var message : messages) RocketmqTurns.received(ByteBuffer.wrap(message.getBody()));
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
      consumer.start();
      return body -> {
        try {
          // Any other status means that the sync or the replica is missing.
          return producer.send(new Message(args[1], body)).getSendStatus() == SendStatus.SEND_OK;
        } catch (MQClientException | MQBrokerException | RemotingException failure) {
          // Cold brokers can exceed the default timeout of three seconds.
          return false;
        }
      };
    });
  }
}
