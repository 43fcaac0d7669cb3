import java.io.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.apis.*;
import org.apache.rocketmq.client.apis.consumer.*;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * The load of rocketmq.ts. The arguments are the endpoints, the topic, the group and the number of senders. Each line of the input is the length of a turn in
 * milliseconds, and gets one line of JSON. One process runs all turns, so that its compiled code stays in use.
 */
public class RocketmqLoad {
  static final int BODY_BYTES = 1024;
  /** Senders wait while the consumer is this far behind, so that both run at the same rate. */
  static final int BACKLOG_MAX = 4096;
  static final int PATIENCE_SECONDS = 120;
  static final ClientServiceProvider provider = ClientServiceProvider.loadService();
  static final Semaphore room = new Semaphore(BACKLOG_MAX);
  /** The numbers of the messages that the consumer lacks. A repeated delivery must not count. */
  static final Set<Long> unreceived = ConcurrentHashMap.newKeySet();
  static final AtomicLong sent = new AtomicLong();

  public static void main(String[] args) {
    var answers = System.out;
    System.setOut(System.err);
    try {
      var settings = ClientConfiguration.newBuilder().setEndpoints(args[0]).enableSsl(false).setRequestTimeout(Duration.ofSeconds(30)).build();
      var producer = provider.newProducerBuilder().setClientConfiguration(settings).setTopics(args[1]).build();
      provider.newPushConsumerBuilder().setClientConfiguration(settings).setConsumerGroup(args[2])
        .setSubscriptionExpressions(Map.of(args[1], FilterExpression.SUB_ALL))
        .setMessageListener(message -> {
          if (unreceived.remove(message.getBody().getLong())) room.release();
          return ConsumeResult.SUCCESS;
        }).build();
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = input.readLine()) != null; ) answers.println(turn(producer, args[1], Integer.parseInt(args[3]), Double.parseDouble(line)));
    } catch (Exception failure) {
      failure.printStackTrace();
    }
    System.exit(1);
  }

  /** Each sender has a thread, and awaits each message. The time ends when the consumer has all messages. */
  static String turn(Producer producer, String topic, int senders, double durationMs) throws Exception {
    long before = sent.get(), began = System.nanoTime();
    var threads = new ArrayList<FutureTask<Void>>();
    while (threads.size() < senders) {
      var thread = new FutureTask<Void>(() -> {
        do {
          awaitRoom(1);
          long number = sent.incrementAndGet();
          unreceived.add(number);
          producer.send(provider.newMessageBuilder().setTopic(topic).setBody(ByteBuffer.allocate(BODY_BYTES).putLong(number).array()).build());
        } while (System.nanoTime() - began < durationMs * 1e6);
        return null;
      });
      threads.add(thread);
      new Thread(thread).start();
    }
    for (var thread : threads) thread.get();
    int backlog = unreceived.size();
    awaitRoom(BACKLOG_MAX);
    room.release(BACKLOG_MAX);
    return "{\"count\":" + (sent.get() - before) + ",\"seconds\":" + (System.nanoTime() - began) / 1e9 + ",\"backlog\":" + backlog + "}";
  }

  static void awaitRoom(int messages) throws Exception {
    if (!room.tryAcquire(messages, PATIENCE_SECONDS, TimeUnit.SECONDS)) throw new TimeoutException("the consumer lacks " + unreceived.size() + " messages");
  }
}
