// Writes a record and reads it back. The arguments are the addresses of brokers.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	quirev1 "example.com/hello/quire/v1"
)

// connect returns a connection that uses the first broker that it can reach. If that broker fails, it uses the next one.
func connect(brokers []string) (*grpc.ClientConn, error) {
	var addresses []resolver.Address
	for _, broker := range brokers {
		addresses = append(addresses, resolver.Address{Addr: broker})
	}
	list := manual.NewBuilderWithScheme("brokers")
	list.InitialState(resolver.State{Addresses: addresses})
	// The pings detect a silent broker within 15 seconds. Without them, the connection would keep using it.
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second})
	return grpc.NewClient("brokers:///quire", grpc.WithResolvers(list), pings, grpc.WithTransportCredentials(insecure.NewCredentials()))
}

// infoOf returns the reason of an error and the values involved. The result is empty if no broker answered.
func infoOf(err error) *errdetails.ErrorInfo {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info
		}
	}
	return &errdetails.ErrorInfo{}
}

func main() {
	connection, err := connect(os.Args[1:])
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	topic := &quirev1.Topic{Name: "greetings"}
	if _, err := quirev1.NewAdminServiceClient(connection).CreateTopic(ctx, &quirev1.CreateTopicRequest{Topic: topic}); err != nil {
		info := infoOf(err)
		if info.Reason != "TOPIC_ALREADY_EXISTS" {
			log.Fatal(err)
		}
		fmt.Printf("%s: %s\n", info.Reason, info.Metadata["topic"])
	}

	record := &quirev1.AppendRecord{Key: []byte("go"), Value: []byte("hello")}
	appended, err := quirev1.NewProduceServiceClient(connection).Append(ctx, &quirev1.AppendRequest{Topic: topic.Name, Records: []*quirev1.AppendRecord{record}})
	if err != nil {
		log.Fatal(err)
	}
	written := appended.Records[0]
	fmt.Printf("written: partition %d, offset %d, on disk on %d brokers\n", written.Partition, written.Offset, written.ReplicasOnDisk)

	request := &quirev1.FetchRequest{Topic: topic.Name, Partition: written.Partition, Offset: written.Offset}
	fetched, err := quirev1.NewFetchServiceClient(connection).Fetch(ctx, request)
	if err != nil {
		log.Fatal(err)
	}
	for _, batch := range fetched.Batches {
		var body quirev1.Records
		if err := proto.Unmarshal(batch.Records, &body); err != nil {
			log.Fatal(err)
		}
		for at, record := range body.Records {
			if offset := batch.BaseOffset + int64(at); offset >= request.Offset { // the first batch may begin before the requested offset
				fmt.Printf("read: offset %d, %s: %s\n", offset, record.Key, record.Value)
			}
		}
	}
}
