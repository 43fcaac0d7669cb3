// The commands of pipeline.ts for franz-go. Any error of a producer or of a transaction ends the program.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var task struct {
	Brokers, Topic, Output, Group, Key string
	Compressions                       []string
	Settings                           struct{ ServerSideBalancer bool }
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func main() {
	check(json.Unmarshal([]byte(os.Args[2]), &task))
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	map[string]func(context.Context){"produce": produce, "consume": consume, "copy": copyRecords}[os.Args[1]](running)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func options(further ...kgo.Opt) []kgo.Opt {
	return append(further,
		kgo.SeedBrokers(strings.Split(task.Brokers, ",")...),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
		kgo.MetadataMinAge(200*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
}

func memberOptions(further ...kgo.Opt) []kgo.Opt {
	if task.Settings.ServerSideBalancer {
		further = append(further, kgo.ServerSideBalancer())
	}
	return append(options(further...),
		kgo.ConsumerGroup(task.Group),
		kgo.ConsumeTopics(task.Topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(500*time.Millisecond),
		kgo.HeartbeatInterval(500*time.Millisecond),
	)
}

func produce(running context.Context) {
	var producers []*kgo.Client
	for _, name := range task.Compressions {
		producer, err := kgo.NewClient(options(kgo.ProducerBatchCompression(codecs[name]))...)
		check(err)
		defer producer.Close()
		producers = append(producers, producer)
	}
	for round := 0; running.Err() == nil; round++ {
		var records []*kgo.Record
		for number := round * 30; number < (round+1)*30; number++ {
			records = append(records, &kgo.Record{Topic: task.Topic, Partition: int32(number % 3), Key: []byte(task.Key), Value: []byte(strconv.Itoa(number))})
		}
		check(producers[round%len(producers)].ProduceSync(context.Background(), records...).FirstErr())
		for _, record := range records {
			fmt.Println("acked", record.Partition, record.Offset, string(record.Value))
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// The library reports errors from which it recovers by itself along with the records.
func recordsOf(fetches kgo.Fetches) []*kgo.Record {
	fetches.EachError(func(_ string, _ int32, err error) { fmt.Println("retry", err) })
	return fetches.Records()
}

func consume(running context.Context) {
	owned := map[int32]bool{}
	change := func(isOwned bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
			for _, partition := range changed[task.Topic] {
				owned[partition] = isOwned
			}
			maps.DeleteFunc(owned, func(_ int32, isOwned bool) bool { return !isOwned })
			fmt.Println("assigned", strings.Trim(fmt.Sprint(slices.Sorted(maps.Keys(owned))), "[]"))
		}
	}
	member, err := kgo.NewClient(memberOptions(
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(200*time.Millisecond),
		kgo.OnPartitionsAssigned(change(true)),
		kgo.OnPartitionsRevoked(change(false)),
		kgo.OnPartitionsLost(change(false)),
	)...)
	check(err)
	defer member.Close()
	for running.Err() == nil {
		for _, record := range recordsOf(member.PollFetches(running)) {
			fmt.Println("read", record.Partition, record.Offset, string(record.Value))
			member.MarkCommitRecords(record)
		}
	}
}

// Aborts every third transaction. The session then returns to the committed offsets.
func copyRecords(running context.Context) {
	session, err := kgo.NewGroupTransactSession(memberOptions(kgo.TransactionalID(task.Group))...)
	check(err)
	defer session.Close()
	for attempt := 1; running.Err() == nil; attempt++ {
		var copies []*kgo.Record
		for _, record := range recordsOf(session.PollFetches(running)) {
			copies = append(copies, &kgo.Record{Topic: task.Output, Partition: record.Partition, Value: record.Value})
		}
		if len(copies) == 0 {
			continue
		}
		check(session.Begin())
		check(session.ProduceSync(context.Background(), copies...).FirstErr())
		_, err := session.End(context.Background(), attempt%3 != 0)
		check(err)
	}
}
