import java.io.*;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The load of rocketmq.ts, for either client. Each line of the input is the length of a turn in milliseconds, optionally with the sends of a second, and gets one
 * line of JSON. One process runs all turns, so that its compiled code stays in use.
 */
public class RocketmqTurns {
  interface Client {
    /** Starts a producer, and a consumer that calls `received`. */
    Sender start() throws Exception;
  }

  interface Sender {
    /** Returns whether the message was acknowledged with the full durability. */
    boolean send(byte[] body) throws Exception;
  }

  static final int BODY_BYTES = 1024;
  /** Senders wait while the consumer is this far behind, so that both run at the same rate. */
  static final int BACKLOG_MAX = 4096;
  static final int PATIENCE_SECONDS = 120;
  static final Semaphore room = new Semaphore(BACKLOG_MAX);
  /** The start of each send whose message the consumer lacks, by its number. A repeated delivery must not count. */
  static final Map<Long, Long> unreceived = new ConcurrentHashMap<>();
  static final AtomicLong numbers = new AtomicLong(), failures = new AtomicLong();
  static final Queue<Long> acknowledgementsNs = new ConcurrentLinkedQueue<>(), deliveriesNs = new ConcurrentLinkedQueue<>();

  static void serve(int senders, Client client) {
    var answers = System.out;
    System.setOut(System.err);
    try {
      var sender = client.start();
      // A new consumer may need seconds to get its queues, and a new replica to connect.
      while (acknowledgementsNs.isEmpty()) {
        if (failures.get() == PATIENCE_SECONDS) throw new TimeoutException("no send succeeds");
        if (failures.get() > 0) Thread.sleep(1000);
        sendOne(sender);
      }
      awaitConsumer();
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = input.readLine()) != null; ) {
        var words = line.split(" ");
        answers.println(turn(sender, senders, Double.parseDouble(words[0]), words.length > 1 ? 1e9 / Double.parseDouble(words[1]) : 0));
      }
    } catch (Exception failure) {
      failure.printStackTrace();
    }
    System.exit(1);
  }

  static void received(ByteBuffer body) {
    Long began = unreceived.remove(body.getLong());
    if (began == null) return;
    deliveriesNs.add(System.nanoTime() - began);
    room.release();
  }

  /** Each sender has a thread, and awaits each message. The sends of all threads begin `intervalNs` apart, or later. The time ends when the consumer has all messages. */
  static String turn(Sender sender, int senders, double durationMs, double intervalNs) throws Exception {
    acknowledgementsNs.clear();
    deliveriesNs.clear();
    failures.set(0);
    long began = System.nanoTime();
    var turns = new AtomicLong();
    var threads = new ArrayList<FutureTask<Void>>();
    while (threads.size() < senders) {
      var thread = new FutureTask<Void>(() -> {
        do {
          long dueNs = (long) (turns.getAndIncrement() * intervalNs);
          if (dueNs > durationMs * 1e6) break;
          TimeUnit.NANOSECONDS.sleep(began + dueNs - System.nanoTime());
          sendOne(sender);
        } while (System.nanoTime() - began < durationMs * 1e6);
        return null;
      });
      threads.add(thread);
      new Thread(thread).start();
    }
    for (var thread : threads) thread.get();
    double sendSeconds = (System.nanoTime() - began) / 1e9;
    int backlog = unreceived.size();
    awaitConsumer();
    double seconds = (System.nanoTime() - began) / 1e9;
    return String.format(Locale.ROOT, "{\"count\":%d,\"failures\":%d,\"backlog\":%d,\"sendSeconds\":%f,\"seconds\":%f,\"acknowledgementMs\":%s,\"deliveryMs\":%s}",
      acknowledgementsNs.size(), failures.get(), backlog, sendSeconds, seconds, quantilesMs(acknowledgementsNs), quantilesMs(deliveriesNs));
  }

  static void sendOne(Sender sender) throws Exception {
    awaitRoom(1);
    long number = numbers.incrementAndGet(), began = System.nanoTime();
    unreceived.put(number, began);
    if (sender.send(ByteBuffer.allocate(BODY_BYTES).putLong(number).array())) {
      acknowledgementsNs.add(System.nanoTime() - began);
    } else {
      failures.incrementAndGet();
      if (unreceived.remove(number) != null) room.release();
    }
  }

  static void awaitConsumer() throws Exception {
    awaitRoom(BACKLOG_MAX);
    room.release(BACKLOG_MAX);
  }

  static void awaitRoom(int messages) throws Exception {
    if (!room.tryAcquire(messages, PATIENCE_SECONDS, TimeUnit.SECONDS)) throw new TimeoutException("the consumer lacks " + unreceived.size() + " messages");
  }

  static String quantilesMs(Collection<Long> timesNs) {
    long[] sorted = timesNs.stream().mapToLong(Long::longValue).sorted().toArray();
    if (sorted.length == 0) return "{}";
    return "{\"p50\":" + sorted[sorted.length / 2] / 1e6 + ",\"p99\":" + sorted[(int) (sorted.length * 0.99)] / 1e6 + "}";
  }
}
