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

/** The loads of kafka.ts and bench/kafka-streams.ts. Answers each line of its input with one line of JSON. One process runs all of them, so that its compiled code stays in use. */
public class KafkaPerformance {
  static final int PARTITIONS = 6;
  static int runs;
  static Producer<byte[], byte[]> single;

  public static void main(String[] args) throws Exception {
    var answers = System.out;
    var input = new BufferedReader(new InputStreamReader(System.in));
    try {
      for (String line; (line = input.readLine()) != null; ) {
        var words = line.split(" ");
        answers.println(switch (words[0]) {
          case "stream" -> streamPrepared(words[1], Boolean.parseBoolean(words[2]), words[4], Integer.parseInt(words[3]));
          case "single" -> single(words[1], words[2], Integer.parseInt(words[3]));
          default -> throw new IllegalArgumentException("there is no command " + words[0]);
        });
      }
    } catch (Exception failure) {
      failure.printStackTrace();
    }
    System.exit(1);
  }

  /** With --record-size, the producer draws a random number for each byte. Here its values are prepared, like those of quire bench. */
  static String streamPrepared(String brokers, boolean fsync, String records, int recordBytes) throws Exception {
    var file = Files.createTempFile("quire-values-", ".txt");
    try {
      Files.writeString(file, "x".repeat(recordBytes));
      return stream(brokers, fsync, records, file.toString());
    } finally {
      Files.delete(file);
    }
  }

  /** Runs Kafka's two tools at once. The time ends when the consumer has all records. */
  static String stream(String brokers, boolean fsync, String records, String valuesFile) throws Exception {
    var name = "load-" + runs++;
    try (var admin = Admin.create(Map.of("bootstrap.servers", brokers, "default.api.timeout.ms", 180_000))) {
      while (admin.describeCluster().nodes().get().size() < 3) Thread.sleep(200);
      var settings = Map.of("min.insync.replicas", "2", "flush.messages", String.valueOf(fsync ? 1 : Long.MAX_VALUE));
      admin.createTopics(List.of(new NewTopic(name, PARTITIONS, (short) 3).configs(settings))).all().get();
      var printed = new ByteArrayOutputStream();
      System.setOut(new PrintStream(printed));
      var consumer = CompletableFuture.runAsync(() -> ConsumerPerformance.main(new String[] {
        "--bootstrap-server", brokers, "--topic", name, "--num-records", records, "--timeout", "60000", "--group", name}));
      untilAssigned(admin, name);
      untilLed(admin, name);
      var system = (com.sun.management.OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
      var steady = new FutureTask<>(() -> steadyRate(Long.parseLong(records), consumer));
      new Thread(steady).start();
      long cpuBegan = system.getProcessCpuTime(), began = System.nanoTime();
      ProducerPerformance.main(new String[] {
        "--bootstrap-server", brokers, "--topic", name, "--num-records", records, "--payload-file", valuesFile, "--throughput", "-1",
        "--command-property", "acks=all", "batch.size=524288", "linger.ms=5", "buffer.memory=67108864"});
      consumer.get();
      double seconds = (System.nanoTime() - began) / 1e9, cpuSeconds = (system.getProcessCpuTime() - cpuBegan) / 1e9;
      if (!printed.toString().contains(", " + records + ", ")) throw new IllegalStateException("the consumer lacks records:\n" + printed);
      admin.deleteTopics(List.of(name)).all().get();
      return "{\"seconds\":" + seconds + ",\"cpuSeconds\":" + cpuSeconds + ",\"steadyRecordsPerSecond\":" + steady.get() + "}";
    }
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

  static void untilAssigned(Admin admin, String group) throws Exception {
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
  static void untilLed(Admin admin, String topic) throws Exception {
    var ends = new HashMap<TopicPartition, OffsetSpec>();
    for (int partition = 0; partition < PARTITIONS; partition++) ends.put(new TopicPartition(topic, partition), OffsetSpec.latest());
    admin.listOffsets(ends).all().get();
  }

  /** Returns the median time in milliseconds from sending a record of 1 KiB to its acknowledgement. */
  static String single(String brokers, String topic, int count) throws Exception {
    if (single == null) single = new KafkaProducer<>(Map.of("bootstrap.servers", brokers, "linger.ms", 0), new ByteArraySerializer(), new ByteArraySerializer());
    var times = new double[count];
    var value = new byte[1024];
    for (int at = 0; at < count; at++) {
      long began = System.nanoTime();
      single.send(new ProducerRecord<>(topic, value)).get();
      times[at] = (System.nanoTime() - began) / 1e6;
    }
    Arrays.sort(times);
    return String.valueOf(times[count / 2]);
  }
}
