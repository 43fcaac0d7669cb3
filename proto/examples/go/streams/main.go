// Sends, follows and works on streams. The argument is the address of any broker, or of a load balancer.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	quirev1 "example.com/hello/quire/v1"
)

const count = 100

var topic = fmt.Sprintf("orders-%d", time.Now().UnixNano())

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// send does not wait for the responses, which come in the order of the requests.
func send(ctx context.Context, connection *grpc.ClientConn) {
	stream := must(quirev1.NewProduceServiceClient(connection).Send(ctx))
	go func() {
		for n := range count {
			region := "us"
			if n%10 == 0 {
				region = "eu"
			}
			record := &quirev1.AppendRecord{Key: fmt.Appendf(nil, "%s.%d", region, n), Value: []byte("a teapot")}
			stream.Send(&quirev1.SendRequest{Topic: topic, Records: []*quirev1.AppendRecord{record}}) // Recv reports a failure of the stream
		}
		stream.CloseSend()
	}()
	for range count {
		if response := must(stream.Recv()); response.Error != nil {
			log.Fatal(response.Error.Message)
		}
	}
	fmt.Printf("sent %d records\n", count)
}

// follow passes on the records of all partitions until handle returns false. If the broker fails, it continues on another one, without a gap or a repetition.
func follow(ctx context.Context, connection *grpc.ClientConn, request *quirev1.FollowRequest, handle func(*quirev1.FollowedRecord) bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request.Offsets = map[int32]int64{}
	for ; ; time.Sleep(100 * time.Millisecond) {
		stream := must(quirev1.NewFetchServiceClient(connection).Follow(ctx, request, grpc.WaitForReady(true)))
		response, err := stream.Recv()
		for ; err == nil; response, err = stream.Recv() {
			for _, record := range response.Records {
				if !handle(record) {
					return
				}
			}
			request.TopicId = response.TopicId
			maps.Copy(request.Offsets, response.Offsets)
		}
		if status.Code(err) != codes.Unavailable {
			log.Fatal(err)
		}
	}
}

// work runs jobs until count are confirmed as done. The broker renews the leases meanwhile.
func work(ctx context.Context, connection *grpc.ClientConn) {
	stream := must(quirev1.NewQueueServiceClient(connection).StreamJobs(ctx))
	stream.Send(&quirev1.StreamJobsRequest{Open: &quirev1.StreamJobsOpen{Topic: topic, Group: "packers"}, MaxJobs: proto.Int32(10)})
	done := 0
	for done < count {
		response := must(stream.Recv())
		for _, job := range response.Jobs { // do the work here; a failed job gets OUTCOME_FAIL
			stream.Send(&quirev1.StreamJobsRequest{Results: []*quirev1.JobResult{{Token: job.Token}}})
		}
		for _, verdict := range response.Verdicts {
			if verdict.Error == nil {
				done++
			}
		}
	}
	stream.Send(&quirev1.StreamJobsRequest{Leave: true})
	for _, err := stream.Recv(); err != io.EOF; _, err = stream.Recv() {
		must(0, err)
	}
	fmt.Printf("finished %d jobs\n", done)
}

func main() {
	// The pings detect a silent broker within 15 seconds. Without them, a stream would wait for it forever.
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second})
	connection := must(grpc.NewClient(os.Args[1], pings, grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer connection.Close()
	ctx := context.Background()

	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	must(quirev1.NewAdminServiceClient(connection).CreateTopic(limited, &quirev1.CreateTopicRequest{Topic: &quirev1.Topic{Name: topic, Partitions: 6}}))
	send(ctx, connection)
	var keys []string
	start := &quirev1.Position{Position: &quirev1.Position_Named{Named: quirev1.NamedPosition_NAMED_POSITION_EARLIEST}}
	follow(ctx, connection, &quirev1.FollowRequest{Topic: topic, Start: start, Filter: &quirev1.Filter{Key: "eu.*"}}, func(record *quirev1.FollowedRecord) bool {
		keys = append(keys, string(record.Key))
		return len(keys) < count/10
	})
	slices.Sort(keys)
	fmt.Println("followed", strings.Join(keys, " "))
	work(ctx, connection)
}
