// Consumes the topic "greetings" in a group, until Ctrl-C. The arguments are the addresses of brokers.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	quirev1 "example.com/hello/quire/v1"
)

// consume passes each record to handle, until stop is done. If its broker fails, it continues on another one.
func consume(stop context.Context, client quirev1.GroupServiceClient, open *quirev1.ConsumeOpen, handle func(*quirev1.FollowedRecord)) error {
	// A new stream continues at these positions, even if the failed broker had not committed them.
	held := map[string]*quirev1.HeldPartition{}
	for ; ; time.Sleep(200 * time.Millisecond) {
		open.Held = slices.Collect(maps.Values(held))
		stream, err := client.Consume(context.Background())
		if err == nil {
			stream.Send(&quirev1.ConsumeRequest{Open: open}) // Recv reports a failure of the stream
		}
		for isLeaving := false; err == nil; {
			var response *quirev1.ConsumeResponse
			if response, err = stream.Recv(); err != nil || isLeaving {
				continue
			}
			for _, record := range response.Records {
				handle(record)
			}
			if at := response.Position; at != nil {
				held[fmt.Sprint(at.Topic, "/", at.Partition)] = &quirev1.HeldPartition{Processed: at}
				stream.Send(&quirev1.ConsumeRequest{Processed: []*quirev1.ConsumePosition{at}})
			}
			if isLeaving = stop.Err() != nil; isLeaving {
				stream.Send(&quirev1.ConsumeRequest{Leave: true})
			}
		}
		if err == io.EOF {
			return nil
		}
		if code := status.Code(err); stop.Err() != nil || (code != codes.Unavailable && code != codes.DeadlineExceeded) {
			return err
		}
		log.Print("reconnecting: ", err)
	}
}

// connect returns a connection that uses the first broker that it can reach. Its pings detect a silent broker.
func connect(brokers []string) (*grpc.ClientConn, error) {
	var addresses []resolver.Address
	for _, broker := range brokers {
		addresses = append(addresses, resolver.Address{Addr: broker})
	}
	list := manual.NewBuilderWithScheme("brokers")
	list.InitialState(resolver.State{Addresses: addresses})
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second})
	return grpc.NewClient("brokers:///quire", grpc.WithResolvers(list), pings, grpc.WithTransportCredentials(insecure.NewCredentials()))
}

func main() {
	connection, err := connect(os.Args[1:])
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	stop, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()

	open := &quirev1.ConsumeOpen{
		Group:            "go-readers",
		Topics:           []string{"greetings"},
		MemberId:         strings.ToLower(rand.Text()),
		SessionTimeoutMs: 30_000, // longer than the pings need, so that the member keeps its partitions
		MaxRecords:       100,    // a rebalance waits up to 30 seconds for these records
	}
	err = consume(stop, quirev1.NewGroupServiceClient(connection), open, func(record *quirev1.FollowedRecord) {
		fmt.Printf("partition %d, offset %d: %s\n", record.Partition, record.Offset, record.Value)
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("left the group")
}
