import java.io.*;
import java.lang.management.ManagementFactory;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import javax.management.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.tools.*;

/**
 * The loads of kafka-clients.ts. The arguments are the brokers, and whether topics sync. Answers each line of its input with one line of JSON. One process runs
 * all turns, so that its compiled code stays in use.
 */
public class KafkaLoad {
  static final int PARTITIONS = 6;
  static final List<Producer<byte[], byte[]>> clients = new ArrayList<>();
  static String brokers;
  static boolean fsync;
  static Admin admin;

  public static void main(String[] args) throws Exception {
    brokers = args[0];
    fsync = Boolean.parseBoolean(args[1]);
    admin = Admin.create(Map.of("bootstrap.servers", brokers, "default.api.timeout.ms", 180_000));
    var answers = System.out;
    var input = new BufferedReader(new InputStreamReader(System.in));
    try {
      while (admin.describeCluster().nodes().get().size() < 3) Thread.sleep(200);
      for (String line; (line = input.readLine()) != null; ) {
        var words = line.split(" ");
        answers.println(switch (words[0]) {
          case "create" -> createTopic(words[1]);
          case "stream" -> stream(words[1], Integer.parseInt(words[2]), words[3]);
          case "clients" -> sendOneAtATime(words[1], Integer.parseInt(words[2]), Double.parseDouble(words[3]));
          default -> throw new IllegalArgumentException("there is no command " + words[0]);
        });
      }
    } catch (Exception failure) {
      failure.printStackTrace();
    }
    System.exit(1);
  }

  static String answer(long records, double seconds, double recordsPerSecond) {
    return "{\"records\":" + records + ",\"seconds\":" + seconds + ",\"recordsPerSecond\":" + recordsPerSecond + "}";
  }

  static String createTopic(String name) throws Exception {
    var settings = Map.of("min.insync.replicas", "2", "flush.messages", String.valueOf(fsync ? 1 : Long.MAX_VALUE));
    admin.createTopics(List.of(new NewTopic(name, PARTITIONS, (short) 3).configs(settings))).all().get();
    return "{}";
  }

  /** Runs Kafka's two tools at once, and deletes the topic. The time ends when the consumer has all records. */
  static String stream(String name, int recordBytes, String records) throws Exception {
    // With --record-size, the producer would draw a random number for each byte. These values are prepared, like those of quire bench.
    var values = Files.writeString(Path.of("values.txt"), "x".repeat(recordBytes));
    var printed = new ByteArrayOutputStream();
    System.setOut(new PrintStream(printed));
    var consumer = CompletableFuture.runAsync(() -> ConsumerPerformance.main(new String[] {
      "--bootstrap-server", brokers, "--topic", name, "--num-records", records, "--timeout", "60000", "--group", name}));
    untilAssigned(name);
    untilLed(name);
    long count = Long.parseLong(records);
    var steady = new FutureTask<>(() -> steadyRate(count, consumer));
    new Thread(steady).start();
    long began = System.nanoTime();
    ProducerPerformance.main(new String[] {
      "--bootstrap-server", brokers, "--topic", name, "--num-records", records, "--payload-file", values.toString(), "--throughput", "-1",
      "--command-property", "acks=all", "batch.size=524288", "linger.ms=5", "buffer.memory=67108864"});
    consumer.get();
    double seconds = (System.nanoTime() - began) / 1e9;
    if (!printed.toString().contains(", " + records + ", ")) throw new IllegalStateException("the consumer lacks records:\n" + printed);
    admin.deleteTopics(List.of(name)).all().get();
    return answer(count, seconds, Objects.requireNonNullElse(steady.get(), count / seconds));
  }

  /** Each client has a thread, sends records of 1 KiB to the partitions in turn, and waits for each acknowledgement. */
  static String sendOneAtATime(String topic, int count, double durationMs) throws Exception {
    untilLed(topic);
    var settings = Map.<String, Object>of("bootstrap.servers", brokers, "acks", "all", "linger.ms", 0, "enable.metrics.push", false);
    while (clients.size() < count) clients.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
    var value = new byte[1024];
    long began = System.nanoTime();
    var threads = new ArrayList<FutureTask<Integer>>();
    for (var client : clients) {
      int first = threads.size();
      var thread = new FutureTask<>(() -> {
        int sent = 0;
        do client.send(new ProducerRecord<>(topic, (first + sent++) % PARTITIONS, null, value)).get();
        while (System.nanoTime() - began < durationMs * 1e6);
        return sent;
      });
      threads.add(thread);
      new Thread(thread).start();
    }
    long records = 0;
    for (var thread : threads) records += thread.get();
    double seconds = (System.nanoTime() - began) / 1e9;
    return answer(records, seconds, records / seconds);
  }

  /** Returns the rate at which the consumer gets the records between the first and the last tenth, without the start and end of the tools. Null if that is too short. */
  static Double steadyRate(long records, Future<?> consumer) throws Exception {
    var server = ManagementFactory.getPlatformMBeanServer();
    var metrics = server.queryNames(new ObjectName("kafka.consumer:type=consumer-fetch-manager-metrics,client-id=*"), null).iterator().next();
    double first = 0, last = 0;
    long firstAt = 0, lastAt = 0;
    for (; !consumer.isDone(); Thread.sleep(20)) {
      double consumed;
      try {
        consumed = (Double) server.getAttribute(metrics, "records-consumed-total");
      } catch (JMException closing) {
        continue;
      }
      if (consumed >= 0.9 * records) break;
      if (consumed < 0.1 * records || consumed == last) continue;
      last = consumed;
      lastAt = System.nanoTime();
      if (first == 0) {
        first = last;
        firstAt = lastAt;
      }
    }
    return last - first < 0.4 * records ? null : (last - first) * 1e9 / (lastAt - firstAt);
  }

  static void untilAssigned(String group) throws Exception {
    for (int tries = 0; tries < 600; tries++) {
      Thread.sleep(200);
      try {
        var members = admin.describeConsumerGroups(List.of(group)).all().get().get(group).members();
        if (members.stream().anyMatch(member -> member.assignment().topicPartitions().size() == PARTITIONS)) return;
      } catch (ExecutionException notYet) {
        // The group does not exist before its member joins.
      }
    }
    throw new TimeoutException("the consumer has got no partitions");
  }

  /** A leader of Kafka that is not ready refuses the first batches of a producer and accepts a later one. The first ones then stay out of order until they expire. */
  static void untilLed(String topic) throws Exception {
    var ends = new HashMap<TopicPartition, OffsetSpec>();
    for (int partition = 0; partition < PARTITIONS; partition++) ends.put(new TopicPartition(topic, partition), OffsetSpec.latest());
    admin.listOffsets(ends).all().get();
  }
}
