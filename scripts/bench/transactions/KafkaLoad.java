import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * The loads of transform.ts and small-transactions.ts with Kafka's own client. Reads one command from each line of its input, and answers with a rate per
 * second, or 0. One process runs all commands, so that its compiled code stays in use.
 */
public class KafkaLoad {
  static final int PARTITIONS = 6;
  /** A commit blocks its thread, so one thread would leave the brokers idle meanwhile. */
  static final int TRANSFORM_THREADS = 3;
  static final long TRANSACTION_NANOS = 100_000_000;
  static final int SMALL_PRODUCERS = 64;
  static final Map<String, Object> LARGE_BATCHES = Map.of("batch.size", 524_288, "linger.ms", 5, "send.buffer.bytes", -1);

  static String brokers;
  static Admin admin;
  static int runs;
  static final List<Producer<byte[], byte[]>> smallProducers = new ArrayList<>();

  public static void main(String[] args) throws Exception {
    brokers = args[0];
    admin = Admin.create(Map.of("bootstrap.servers", brokers, "default.api.timeout.ms", 180_000));
    var input = new BufferedReader(new InputStreamReader(System.in));
    try {
      for (String line; (line = input.readLine()) != null; ) System.out.println(run(line.split(" ")));
    } catch (Exception failure) {
      failure.printStackTrace();
    }
    System.exit(1);
  }

  static double run(String[] words) throws Exception {
    switch (words[0]) {
      case "ready" -> {
        for (int tries = 0; admin.describeCluster().nodes().get().size() < 3; Thread.sleep(200)) {
          if (++tries > 600) throw new TimeoutException("not all brokers have started");
        }
      }
      case "fsync" -> setFsync(Boolean.parseBoolean(words[1]));
      case "fill" -> fill(Integer.parseInt(words[1]));
      case "transform" -> {
        return transform(Integer.parseInt(words[1]));
      }
      case "small" -> {
        return small(Long.parseLong(words[1]));
      }
      default -> throw new IllegalArgumentException("there is no command " + words[0]);
    }
    return 0;
  }

  /** Changes the default of all topics, including those for transactions and offsets. */
  static void setFsync(boolean isOn) throws Exception {
    var entry = new ConfigEntry("log.flush.interval.messages", String.valueOf(isOn ? 1 : Long.MAX_VALUE));
    var allBrokers = new ConfigResource(ConfigResource.Type.BROKER, "");
    admin.incrementalAlterConfigs(Map.of(allBrokers, List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all().get();
    untilBrokersKnow();
  }

  static void fill(int recordsPerPartition) throws Exception {
    createTopic("input", PARTITIONS);
    var value = new byte[1024];
    try (var producer = producer(LARGE_BATCHES, null)) {
      for (int at = 0; at < recordsPerPartition * PARTITIONS; at++) producer.send(new ProducerRecord<>("input", at % PARTITIONS, null, value));
    }
  }

  /** Copies the input to a new topic. The time runs from the first record to the last commit. */
  static double transform(int recordsPerPartition) throws Exception {
    String name = "output-" + ++runs;
    createTopic(name, PARTITIONS);
    var producers = inThreads(TRANSFORM_THREADS, thread -> producer(LARGE_BATCHES, name + "-" + thread));
    var startNanos = new AtomicLong();
    long endNanos = Collections.max(inThreads(TRANSFORM_THREADS, thread -> copy(thread, producers.get(thread), name, recordsPerPartition, startNanos)));
    producers.forEach(Producer::close);
    admin.deleteTopics(List.of(name)).all().get();
    untilBrokersKnow();
    return 1e9 * recordsPerPartition * PARTITIONS / (endNanos - startNanos.get());
  }

  /** Returns the time of the last commit. */
  static long copy(int thread, Producer<byte[], byte[]> producer, String name, int recordsPerPartition, AtomicLong startNanos) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", brokers, "group.id", name, "isolation.level", "read_committed"));
    settings.putAll(Map.of("enable.auto.commit", false, "max.poll.records", 1_000, "max.partition.fetch.bytes", 2 << 20, "receive.buffer.bytes", -1));
    var partitions = new ArrayList<TopicPartition>();
    for (int at = thread; at < PARTITIONS; at += TRANSFORM_THREADS) partitions.add(new TopicPartition("input", at));
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      for (int left = recordsPerPartition * partitions.size(); left > 0; producer.commitTransaction()) {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        producer.beginTransaction();
        for (long endNanos = System.nanoTime() + TRANSACTION_NANOS; left > 0 && System.nanoTime() < endNanos; ) {
          var records = consumer.poll(Duration.ofMillis(10));
          if (!records.isEmpty()) startNanos.compareAndSet(0, System.nanoTime());
          for (var record : records) {
            record.value()[0] ^= 1;
            producer.send(new ProducerRecord<>(name, record.partition(), null, record.value()));
          }
          offsets.putAll(records.nextOffsets());
          left -= records.count();
        }
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      }
      return System.nanoTime();
    }
  }

  static double small(long durationMs) throws Exception {
    if (smallProducers.isEmpty()) {
      createTopic("small", 3);
      // The commit sends the three records at once, so a batch never waits this long.
      smallProducers.addAll(inThreads(SMALL_PRODUCERS, thread -> producer(Map.of("linger.ms", 5), "small-" + thread)));
    }
    var value = new byte[100];
    long startNanos = System.nanoTime();
    var counts = inThreads(SMALL_PRODUCERS, thread -> {
      var producer = smallProducers.get(thread);
      int count = 0;
      for (; System.nanoTime() - startNanos < durationMs * 1_000_000; count++) {
        producer.beginTransaction();
        for (int partition = 0; partition < 3; partition++) producer.send(new ProducerRecord<>("small", partition, null, value));
        producer.commitTransaction();
      }
      return count;
    });
    return 1e9 * counts.stream().mapToInt(count -> count).sum() / (System.nanoTime() - startNanos);
  }

  /** The pause before a retry is that of Quire's client. With the default of 100 ms, a transaction would wait long for the end of the one before it. */
  static Producer<byte[], byte[]> producer(Map<String, Object> batching, String transactionalId) {
    var settings = new HashMap<>(batching);
    settings.putAll(Map.of("bootstrap.servers", brokers, "acks", "all", "retry.backoff.ms", 20, "enable.metrics.push", false));
    if (transactionalId != null) settings.put("transactional.id", transactionalId);
    var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    if (transactionalId != null) producer.initTransactions();
    return producer;
  }

  static void createTopic(String name, int partitions) throws Exception {
    admin.createTopics(List.of(new NewTopic(name, partitions, (short) 3))).all().get();
    untilBrokersKnow();
  }

  /** The controller answers before the brokers have applied a change. */
  static void untilBrokersKnow() throws InterruptedException {
    Thread.sleep(700);
  }

  interface Task<Result> {
    Result run(int thread) throws Exception;
  }

  static <Result> List<Result> inThreads(int threads, Task<Result> task) throws Exception {
    var futures = new ArrayList<FutureTask<Result>>();
    for (int at = 0; at < threads; at++) {
      int thread = at;
      futures.add(new FutureTask<>(() -> task.run(thread)));
      new Thread(futures.get(at)).start();
    }
    var results = new ArrayList<Result>();
    for (var future : futures) results.add(future.get());
    return results;
  }
}
