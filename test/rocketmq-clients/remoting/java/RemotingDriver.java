import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

/** Makes the calls of ../driver.ts with rocketmq-client 4 or 5. Reflection bridges their differences. */
public class RemotingDriver {
  public record Key(String id, String secret) {}

  public record Outgoing(
      String body, String tag, String keys, Map<String, String> properties, Integer queue, int delayLevel, Long deliverAtMs, String local) {}

  public record Call(
      int id, String op, int client, int ref, String address, Key key, boolean tls, String namespace, String topic, String group, String filter,
      boolean sql, boolean orderly, boolean broadcasting, String from, long fromMs, int maxReconsumeTimes, List<Integer> queues, String mode,
      List<Outgoing> messages, String recallHandle, int code, int queue, long offset, String verdict) {}

  record Received(String id, String topic, String body, Map<String, String> properties, int queue, long offset, int reconsumeTimes) {}

  /** Completes with the result of an asynchronous send. */
  static class Sending extends CompletableFuture<SendResult> implements SendCallback {
    public void onSuccess(SendResult result) { complete(result); }
    public void onException(Throwable thrown) { completeExceptionally(thrown); }
  }

  static final Gson JSON = new Gson();
  static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  static final Map<Integer, Object> objects = new ConcurrentHashMap<>();
  static final AtomicInteger lastRef = new AtomicInteger();

  public static void main(String[] args) {
    new RemotingDriver().run();
  }

  void run() {
    var threads = Executors.newCachedThreadPool();
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(line -> threads.execute(() -> serve(JSON.fromJson(line, Call.class))));
    Runtime.getRuntime().halt(0);
  }

  void serve(Call call) {
    try {
      OUT.println(JSON.toJson(Map.of("id", call.id, "result", perform(call, objects.get(call.client)))));
    } catch (Throwable thrown) {
      var causes = new StringJoiner("; ");
      for (Throwable cause = thrown; cause != null; cause = cause.getCause()) causes.add(cause.toString());
      OUT.println(JSON.toJson(Map.of("id", call.id, "error", causes.toString())));
    }
  }

  @SuppressWarnings("unchecked")
  Object perform(Call call, Object client) throws Exception {
    switch (call.op) {
      case "producer", "transactional" -> { return keep(producer(call)); }
      case "push" -> { return keep(push(call)); }
      case "lite" -> { return keep(lite(call)); }
      case "send" -> { return receiptOf(send(client, call)); }
      case "recall" -> { return DefaultMQProducer.class.getMethod("recallMessage", String.class, String.class).invoke(producerOf(client), call.topic, call.recallHandle); }
      case "request" -> { return request(producerOf(client), call); }
      case "answer" -> ((CompletableFuture<String>) objects.remove(call.ref)).complete(call.verdict);
      case "close" -> close(client);
      default -> { return pull((DefaultLitePullConsumer) client, call); }
    }
    return true;
  }

  Object producer(Call call) throws Exception {
    var producer = call.op.equals("producer") ? new DefaultMQProducer(call.group, hookOf(call)) : new TransactionMQProducer(call.group, hookOf(call));
    if (producer instanceof TransactionMQProducer transactional) {
      transactional.setTransactionListener(new TransactionListener() {
        public LocalTransactionState executeLocalTransaction(Message message, Object outcome) { return stateOf((String) outcome); }
        public LocalTransactionState checkLocalTransaction(MessageExt message) { return stateOf(ask(call, describe(message))); }
      });
    }
    configure(producer, call);
    producer.start();
    return producer;
  }

  DefaultMQProducer producerOf(Object client) {
    return (DefaultMQProducer) client;
  }

  SendResult send(Object client, Call call) throws Exception {
    var producer = producerOf(client);
    var first = call.messages.get(0);
    var messages = call.messages.stream().map(outgoing -> messageOf(call, outgoing)).toList();
    var message = messages.get(0);
    switch (call.mode) {
      case "batch" -> { return producer.send(messages); }
      case "oneWay" -> { producer.sendOneway(message); return null; }
      case "async" -> { var sending = new Sending(); producer.send(message, sending); return sending.get(); }
    }
    if (first.local != null) return producer.sendMessageInTransaction(message, first.local);
    return first.queue == null ? producer.send(message) : producer.send(message, (queues, same, none) -> queues.get(first.queue), null);
  }

  Object push(Call call) throws Exception {
    var consumer = new DefaultMQPushConsumer(call.group, hookOf(call), new AllocateMessageQueueAveragely());
    configure(consumer, call);
    prepare(consumer, call);
    if (call.broadcasting) {
      var model = consumer.getClass().getMethod("getMessageModel").getReturnType();
      consumer.getClass().getMethod("setMessageModel", model).invoke(consumer, model.getField("BROADCASTING").get(null));
    }
    if (call.sql) consumer.subscribe(call.topic, MessageSelector.bySql(call.filter));
    else consumer.subscribe(call.topic, call.filter);
    if (call.orderly) {
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) ->
          succeeds(call, messages.get(0)) ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
    } else {
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
          succeeds(call, messages.get(0)) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
    }
    consumer.start();
    return consumer;
  }

  void close(Object client) throws Exception {
    client.getClass().getMethod("shutdown").invoke(client);
  }

  static void prepare(DefaultMQPushConsumer consumer, Call call) {
    consumer.setConsumeFromWhere(ConsumeFromWhere.valueOf("CONSUME_FROM_" + call.from));
    consumer.setConsumeTimestamp(UtilAll.timeMillisToHumanString3(call.fromMs));
    consumer.setMaxReconsumeTimes(call.maxReconsumeTimes);
    // The broadcasting consumers of a process would share one client id. Here each stands for a process.
    if (call.broadcasting) consumer.setInstanceName("instance" + call.id);
  }

  static Object lite(Call call) throws Exception {
    var consumer = new DefaultLitePullConsumer(call.group, hookOf(call));
    configure(consumer, call);
    consumer.setConsumeFromWhere(ConsumeFromWhere.valueOf("CONSUME_FROM_" + call.from));
    consumer.setAutoCommit(false);
    if (call.queues == null) consumer.subscribe(call.topic, call.filter);
    consumer.start();
    if (call.queues != null) consumer.assign(consumer.fetchMessageQueues(call.topic).stream().filter(queue -> call.queues.contains(queue.getQueueId())).toList());
    return consumer;
  }

  static Object pull(DefaultLitePullConsumer consumer, Call call) throws MQClientException {
    switch (call.op) {
      case "poll" -> { return consumer.poll(1000).stream().map(RemotingDriver::describe).toList(); }
      case "committed" -> { return consumer.committed(queueOf(consumer, call)); }
      case "offsetAt" -> { return consumer.offsetForTimestamp(queueOf(consumer, call), call.fromMs); }
      case "seek" -> consumer.seek(queueOf(consumer, call), call.offset);
      case "commit" -> consumer.commitSync();
      default -> throw new IllegalArgumentException(call.op);
    }
    return true;
  }

  static MessageQueue queueOf(DefaultLitePullConsumer consumer, Call call) throws MQClientException {
    return consumer.fetchMessageQueues(call.topic).stream().filter(queue -> queue.getQueueId() == call.queue).findAny().get();
  }

  static int request(DefaultMQProducer producer, Call call) throws Exception {
    var instance = producer.getDefaultMQProducerImpl().getmQClientFactory();
    var address = instance.findBrokerAddressInPublish(producer.fetchPublishMessageQueues(call.topic).get(0).getBrokerName());
    return instance.getMQClientAPIImpl().getRemotingClient().invokeSync(address, RemotingCommand.createRequestCommand(call.code, null), 3000).getCode();
  }

  static void configure(ClientConfig client, Call call) {
    client.setNamesrvAddr(call.address);
    client.setNamespace(call.namespace);
    client.setUseTLS(call.tls);
  }

  static RPCHook hookOf(Call call) {
    return call.key == null ? null : new AclClientRPCHook(new SessionCredentials(call.key.id, call.key.secret));
  }

  static Message messageOf(Call call, Outgoing outgoing) {
    var message = new Message(call.topic, outgoing.tag, outgoing.keys, outgoing.body.getBytes(ISO_8859_1));
    if (outgoing.properties != null) outgoing.properties.forEach(message::putUserProperty);
    if (outgoing.delayLevel > 0) message.setDelayTimeLevel(outgoing.delayLevel);
    // This is what setDeliverTimeMs of client 5 does.
    if (outgoing.deliverAtMs != null) MessageAccessor.putProperty(message, "TIMER_DELIVER_MS", outgoing.deliverAtMs.toString());
    return message;
  }

  static Object receiptOf(SendResult result) throws Exception {
    if (result == null) return true;
    if (result.getSendStatus() != SendStatus.SEND_OK) throw new IllegalStateException(result.toString());
    var recallHandle = JSON.toJsonTree(result).getAsJsonObject().get("recallHandle");
    return Map.of(
        "id", result.getMsgId(), "queue", result.getMessageQueue().getQueueId(), "offset", result.getQueueOffset(),
        "recallHandle", recallHandle == null ? "" : recallHandle);
  }

  static LocalTransactionState stateOf(String outcome) {
    return outcome.equals("UNKNOWN") ? LocalTransactionState.UNKNOW : LocalTransactionState.valueOf(outcome + "_MESSAGE");
  }

  static boolean succeeds(Call opening, MessageExt message) {
    return ask(opening, describe(message)).equals("SUCCESS");
  }

  static String ask(Call opening, Object message) {
    var verdict = new CompletableFuture<String>();
    OUT.println(JSON.toJson(Map.of("id", opening.id, "question", keep(verdict), "message", message)));
    return verdict.join();
  }

  static Received describe(MessageExt message) {
    return new Received(
        message.getMsgId(), message.getTopic(), new String(message.getBody(), ISO_8859_1), message.getProperties(), message.getQueueId(),
        message.getQueueOffset(), message.getReconsumeTimes());
  }

  static int keep(Object object) {
    int ref = lastRef.incrementAndGet();
    objects.put(ref, object);
    return ref;
  }
}
