package com.example;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import quire.v1.Fetch.FollowedRecord;
import quire.v1.Group.ConsumeOpen;
import quire.v1.Group.ConsumePosition;
import quire.v1.Group.ConsumeRequest;
import quire.v1.Group.ConsumeResponse;
import quire.v1.Group.HeldPartition;
import quire.v1.GroupServiceGrpc;

/** Consumes the topic "greetings" in a group, until Ctrl-C. The argument is a list of broker addresses, separated by commas. */
public final class Consume {
  private static volatile boolean isStopping;

  public static void main(String[] args) throws Exception {
    ManagedChannel channel = Brokers.connect(args[0]);
    CompletableFuture<Void> stopped = new CompletableFuture<>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      isStopping = true;
      stopped.completeOnTimeout(null, 20, TimeUnit.SECONDS).join();
    }));
    ConsumeOpen open =
        ConsumeOpen.newBuilder()
            .setGroup("java-readers")
            .addTopics("greetings")
            .setMemberId(UUID.randomUUID().toString())
            .setSessionTimeoutMs(30_000) // longer than the pings need, so that the member keeps its partitions
            .setMaxRecords(100) // a rebalance waits up to 30 seconds for these records
            .build();
    try {
      consume(channel, open, record ->
          System.out.printf("partition %d, offset %d: %s%n", record.getPartition(), record.getOffset(), record.getValue().toStringUtf8()));
      System.out.println("left the group");
    } finally {
      channel.shutdownNow();
      stopped.complete(null);
    }
  }

  /** Passes each record to the handler, until the program stops. If its broker fails, continues on another one. */
  private static void consume(ManagedChannel channel, ConsumeOpen open, Consumer<FollowedRecord> handler) throws Exception {
    // A new stream continues at these positions, even if the failed broker had not committed them.
    Map<String, HeldPartition> held = new HashMap<>();
    for (; ; Thread.sleep(200)) {
      BlockingClientCall<ConsumeRequest, ConsumeResponse> stream = GroupServiceGrpc.newBlockingV2Stub(channel).consume();
      try {
        stream.write(ConsumeRequest.newBuilder().setOpen(open.toBuilder().addAllHeld(held.values())).build());
        for (ConsumeResponse response; !isStopping && (response = stream.read()) != null; ) {
          if (!response.hasPosition()) continue;
          response.getRecordsList().forEach(handler);
          ConsumePosition at = response.getPosition();
          held.put(at.getTopic() + "/" + at.getPartition(), HeldPartition.newBuilder().setProcessed(at).build());
          stream.write(ConsumeRequest.newBuilder().addProcessed(at).build());
        }
        stream.write(ConsumeRequest.newBuilder().setLeave(true).build());
        while (stream.read() != null) {}
        return;
      } catch (StatusException error) {
        Status.Code code = error.getStatus().getCode();
        if (isStopping || (code != Status.Code.UNAVAILABLE && code != Status.Code.DEADLINE_EXCEEDED)) throw error;
        System.err.println("reconnecting: " + error.getMessage());
      }
    }
  }
}
