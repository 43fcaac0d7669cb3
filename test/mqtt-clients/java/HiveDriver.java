import com.hivemq.client.mqtt.MqttClient;
import com.hivemq.client.mqtt.MqttClientBuilder;
import com.hivemq.client.mqtt.datatypes.MqttQos;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** HiveMQ's MQTT client as a client of ../ledger.ts. */
public class HiveDriver {
  public static void main(String[] args) {
    boolean subscribes = args[0].equals("subscribe");
    MqttQos qos = MqttQos.fromCode(Integer.parseInt(args[3]));
    String name = args[4];
    MqttClientBuilder builder = MqttClient.builder().identifier(args[5]).serverHost("127.0.0.1").serverPort(Integer.parseInt(args[1]))
        .addConnectedListener(context -> System.out.println("connected"))
        .addDisconnectedListener(context -> {
          System.err.println(context.getCause());
          context.getReconnector().reconnect(true).resubscribeIfSessionExpired(false).delay(200, TimeUnit.MILLISECONDS);
        });

    Function<byte[], CompletableFuture<?>> publish;
    if (args[2].equals("5")) {
      var client = builder.useMqttVersion5().buildAsync();
      client.connectWith().cleanStart(false).sessionExpiryInterval(3600).send().join();
      if (subscribes) report("subscribed", client.subscribeWith().topicFilter(name).qos(qos).callback(message -> read(message.getPayloadAsBytes())).send());
      publish = payload -> client.publishWith().topic(name).qos(qos).payload(payload).send();
    } else {
      var client = builder.useMqttVersion3().buildAsync();
      client.connectWith().cleanSession(false).send().join();
      if (subscribes) report("subscribed", client.subscribeWith().topicFilter(name).qos(qos).callback(message -> read(message.getPayloadAsBytes())).send());
      publish = payload -> client.publishWith().topic(name).qos(qos).payload(payload).send();
    }
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> report("acked", publish.apply(line.getBytes())));
    System.exit(0);
  }

  static void read(byte[] payload) {
    System.out.println("read " + new String(payload));
  }

  static void report(String word, CompletableFuture<?> outcome) {
    outcome.whenComplete((result, error) -> {
      System.out.println(error == null ? word : error);
      if (error != null) System.exit(1);
    });
  }
}
