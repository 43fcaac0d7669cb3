// The shipping service: packs each approved order, and reports the outcome to the shop.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	quirev1 "example.com/hello/quire/v1"
)

func main() {
	// Any broker accepts these calls. proto/README.md shows a connection to several brokers, and which errors to retry.
	broker, _, _ := strings.Cut(cmp.Or(os.Getenv("QUIRE_BROKERS"), "localhost:9701"), ",")
	// The pings detect a silent broker within 15 seconds.
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second})
	connection, err := grpc.NewClient(broker, pings, grpc.WithTransportCredentials(insecure.NewCredentials()))
	for err == nil {
		err = shipNext(connection)
	}
	log.Fatal(err)
}

// shipNext waits up to ten seconds for an order, and ships it.
func shipNext(connection *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	request := &quirev1.TakeRequest{Topic: "store.approved", Group: "shipping", MaxWaitMs: 10_000}
	taken, err := quirev1.NewQueueServiceClient(connection).Take(ctx, request)
	if err != nil || len(taken.Jobs) == 0 {
		return err
	}
	job := taken.Jobs[0]

	var order struct{ ID, Item string }
	if err := json.Unmarshal(job.Value, &order); err != nil {
		return err
	}
	fmt.Printf("Go:         packed the %s\n", order.Item)
	outcome, err := json.Marshal(map[string]string{"id": order.ID, "text": "on its way"})
	if err != nil {
		return err
	}

	// The record is written if and only if the job is done.
	_, err = quirev1.NewTransactionServiceClient(connection).Transact(ctx, &quirev1.TransactRequest{
		Topics:   []*quirev1.TopicRecords{{Topic: "store.outcomes", Records: []*quirev1.AppendRecord{{Key: job.Key, Value: outcome}}}},
		Progress: &quirev1.Progress{JobTokens: []string{job.Token}},
	})
	return err
}
