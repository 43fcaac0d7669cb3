package com.example;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.rpc.ErrorInfo;
import com.google.rpc.Status;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import java.util.concurrent.TimeUnit;
import quire.v1.Admin;
import quire.v1.AdminServiceGrpc;
import quire.v1.Fetch;
import quire.v1.FetchServiceGrpc;
import quire.v1.Produce;
import quire.v1.ProduceServiceGrpc;
import quire.v1.RecordsOuterClass;

/** Writes a record and reads it back. The argument is a list of broker addresses, separated by commas. */
public final class Hello {
  public static void main(String[] args) throws Exception {
    ManagedChannel channel = Brokers.connect(args[0]);
    try {
      createTopic(channel);
      writeAndRead(channel);
    } finally {
      channel.shutdownNow();
    }
  }

  private static void createTopic(ManagedChannel channel) throws Exception {
    Admin.Topic topic = Admin.Topic.newBuilder().setName("greetings").build();
    try {
      AdminServiceGrpc.newBlockingStub(channel)
          .withDeadlineAfter(30, TimeUnit.SECONDS)
          .createTopic(Admin.CreateTopicRequest.newBuilder().setTopic(topic).build());
    } catch (StatusRuntimeException error) {
      ErrorInfo info = infoOf(error);
      if (!info.getReason().equals("TOPIC_ALREADY_EXISTS")) throw error;
      System.out.println(info.getReason() + ": " + info.getMetadataOrThrow("topic"));
    }
  }

  private static void writeAndRead(ManagedChannel channel) throws Exception {
    Produce.AppendRecord record =
        Produce.AppendRecord.newBuilder().setKey(ByteString.copyFromUtf8("java")).setValue(ByteString.copyFromUtf8("hello")).build();
    Produce.AppendedRecord written =
        ProduceServiceGrpc.newBlockingStub(channel)
            .withDeadlineAfter(10, TimeUnit.SECONDS)
            .append(Produce.AppendRequest.newBuilder().setTopic("greetings").addRecords(record).build())
            .getRecords(0);
    System.out.printf("written: partition %d, offset %d, on disk on %d brokers%n", written.getPartition(), written.getOffset(), written.getReplicasOnDisk());

    Fetch.FetchRequest request =
        Fetch.FetchRequest.newBuilder().setTopic("greetings").setPartition(written.getPartition()).setOffset(written.getOffset()).build();
    Fetch.FetchResponse fetched = FetchServiceGrpc.newBlockingStub(channel).withDeadlineAfter(10, TimeUnit.SECONDS).fetch(request);
    for (RecordsOuterClass.RecordBatch batch : fetched.getBatchesList()) {
      long offset = batch.getBaseOffset();
      for (RecordsOuterClass.Record read : RecordsOuterClass.Records.parseFrom(batch.getRecords()).getRecordsList()) {
        if (offset >= request.getOffset()) { // the first batch may begin before the requested offset
          System.out.printf("read: offset %d, %s: %s%n", offset, read.getKey().toStringUtf8(), read.getValue().toStringUtf8());
        }
        offset++;
      }
    }
  }

  /** Returns the reason of an error and the values involved. The result is empty if no broker answered. */
  private static ErrorInfo infoOf(StatusRuntimeException error) throws Exception {
    Status status = StatusProto.fromThrowable(error);
    for (Any detail : status.getDetailsList()) {
      if (detail.is(ErrorInfo.class)) return detail.unpack(ErrorInfo.class);
    }
    return ErrorInfo.getDefaultInstance();
  }
}
