// The loads of go-clients.ts. Unlike a client in Java or Node, this one needs no warm-up, and leaves most of the cores to the brokers.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	patience = 2 * time.Minute
	// The batch size of the Java load.
	batchBytes = 512 << 10
	// The most that the bulk producer has in flight. A larger backlog would only lengthen the end of a turn.
	bufferBytes = 16 << 20
	// A bulk turn ends early at this size, so that a fast machine does not fill its disk.
	turnBytesMax = 3e9
)

var (
	brokers       = flag.String("brokers", "", "addresses, separated by commas")
	topic         = flag.String("topic", "load", "the topic")
	seconds       = flag.Float64("seconds", 0, "the length of the only turn; without it, each line of the input is the length of a turn")
	clients       = flag.Int("clients", 64, "separate clients that await each record")
	isBulk        = flag.Bool("bulk", false, "run one producer with large batches and one consumer instead")
	rate          = flag.Float64("rate", 0, "send this many records a second with three producers and three consumers instead")
	recordBytes   = flag.Int("bytes", 1024, "the size of a record")
	compression   = flag.String("compression", "none", "none, gzip, snappy, lz4 or zstd")
	flushMessages = flag.String("create", "", "create the topic with this flush.messages, and delete it at the end")
	ctx           = context.Background()
	codecs        = map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
)

// A load sends until the given time, and returns the number of records when all of them have arrived.
type load func(end time.Time) int64

func main() {
	flag.Parse()
	if _, isKnown := codecs[*compression]; !isKnown || *brokers == "" {
		flag.Usage()
		log.Fatal("give -brokers, and one of the listed compressions")
	}
	debug.SetGCPercent(400)
	admin := connect()
	if *flushMessages != "" {
		createTopic(admin)
		defer deleteTopic(admin)
	}
	start := smallClients
	if *isBulk {
		start = bulk
	} else if *rate > 0 {
		start = paced
	}
	stalled := failAfter(patience)
	run := start(untilLed(admin), []byte(strings.Repeat("x", *recordBytes)))
	stalled.Stop()
	if *seconds > 0 {
		turn(run)
		return
	}
	for _, err := fmt.Scan(seconds); err == nil; _, err = fmt.Scan(seconds) {
		turn(run)
	}
}

func turn(run load) {
	length := time.Duration(*seconds * float64(time.Second))
	defer failAfter(length + patience).Stop()
	began, cpuBefore := time.Now(), cpuSeconds()
	records := run(began.Add(length))
	if *rate > 0 {
		printDeliveries()
		return
	}
	perSecond := float64(records) / time.Since(began).Seconds()
	fmt.Printf("{\"records\":%d,\"recordsPerSecond\":%.1f,\"cpuSeconds\":%.3f}\n", records, perSecond, cpuSeconds()-cpuBefore)
}

// Each client sends to the partitions in turn, and awaits each acknowledgement.
func smallClients(ends []int64, value []byte) load {
	all := make([]*kgo.Client, *clients)
	for at := range all {
		all[at] = connect(kgo.ProducerLinger(0))
	}
	send := func(recordsMin int, end time.Time) int64 {
		var records atomic.Int64
		var group sync.WaitGroup
		for first, client := range all {
			group.Go(func() {
				for sent := 0; sent < recordsMin || time.Now().Before(end); sent++ {
					check(client.ProduceSync(ctx, &kgo.Record{Partition: int32((first + sent) % len(ends)), Value: value}).FirstErr())
					records.Add(1)
				}
			})
		}
		group.Wait()
		return records.Load()
	}
	// The clients get their ids and connections before the first turn.
	send(len(ends), time.Now())
	return func(end time.Time) int64 { return send(1, end) }
}

// The producer fills a batch for each partition in turn. A record counts when the consumer has it.
func bulk(ends []int64, value []byte) load {
	offsets := map[int32]kgo.Offset{}
	for partition, end := range ends {
		offsets[int32(partition)] = kgo.NewOffset().At(end)
	}
	consumer := connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: offsets}), kgo.FetchMaxWait(500*time.Millisecond))
	producer := connect(kgo.ProducerLinger(5*time.Millisecond), kgo.ProducerBatchMaxBytes(batchBytes), kgo.MaxBufferedRecords(bufferBytes/len(value)))
	var unread sync.WaitGroup
	go func() {
		for {
			fetches := consumer.PollFetches(ctx)
			check(fetches.Err())
			unread.Add(-fetches.NumRecords())
		}
	}()
	// The header of a record has up to 12 bytes, and that of a batch less than 200.
	perBatch := max(1, (batchBytes-200)/(len(value)+12))
	acknowledged := func(_ *kgo.Record, err error) { check(err) }
	return func(end time.Time) int64 {
		batches := 0
		for ; batches < len(ends) || (time.Now().Before(end) && batches*batchBytes < turnBytesMax); batches++ {
			records, now := make([]kgo.Record, perBatch), time.Now()
			unread.Add(perBatch)
			for at := range records {
				records[at] = kgo.Record{Partition: int32(batches % len(ends)), Value: value, Timestamp: now}
				producer.Produce(ctx, &records[at], acknowledged)
			}
		}
		check(producer.Flush(ctx))
		unread.Wait()
		return int64(batches * perBatch)
	}
}

// Producers are idempotent by default.
func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.DisableClientMetrics(), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.DefaultProduceTopic(*topic), kgo.UnknownTopicRetries(-1), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerBatchCompression(codecs[*compression]))...)
	check(err)
	return client
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func failAfter(limit time.Duration) *time.Timer {
	return time.AfterFunc(limit, func() { log.Fatalf("the load on %s has not ended after %v", *topic, limit) })
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
