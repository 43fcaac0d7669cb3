import java.time.Duration;
import java.util.Map;
import org.apache.rocketmq.client.apis.*;
import org.apache.rocketmq.client.apis.consumer.*;

/** Runs RocketmqTurns with the gRPC client. The arguments are the endpoints, the topic, the group and the number of senders. */
public class RocketmqLoad {
  public static void main(String[] args) {
    RocketmqTurns.serve(Integer.parseInt(args[3]), () -> {
      var provider = ClientServiceProvider.loadService();
      var settings = ClientConfiguration.newBuilder().setEndpoints(args[0]).enableSsl(false).setRequestTimeout(Duration.ofSeconds(30)).build();
      var producer = provider.newProducerBuilder().setClientConfiguration(settings).setTopics(args[1]).build();
      provider.newPushConsumerBuilder().setClientConfiguration(settings).setConsumerGroup(args[2])
        .setSubscriptionExpressions(Map.of(args[1], FilterExpression.SUB_ALL))
        .setMessageListener(message -> {
          RocketmqTurns.received(message.getBody());
          return ConsumeResult.SUCCESS;
        }).build();
      return body -> {
        producer.send(provider.newMessageBuilder().setTopic(args[1]).setBody(body).build());
        return true;
      };
    });
  }
}
