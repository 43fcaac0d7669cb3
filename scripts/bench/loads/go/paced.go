package main

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const pacedClients = 3

var (
	deliveries     []time.Duration
	deliveriesLock sync.Mutex
)

// The load of the ordinary day. Producers do not wait for earlier records, and each value begins with the time of its send.
func paced(ends []int64, value []byte) load {
	began := time.Now()
	var unfinished sync.WaitGroup
	producers := make([]*kgo.Client, pacedClients)
	for at := range producers {
		producers[at] = connect(kgo.ProducerLinger(0))
		offsets := map[int32]kgo.Offset{}
		for partition := at; partition < len(ends); partition += pacedClients {
			offsets[int32(partition)] = kgo.NewOffset().At(ends[partition])
		}
		consumer := connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: offsets}), kgo.FetchMaxWait(500*time.Millisecond))
		go func() {
			for {
				fetches := consumer.PollFetches(ctx)
				check(fetches.Err())
				deliveriesLock.Lock()
				for record := range fetches.RecordsAll() {
					deliveries = append(deliveries, time.Since(began)-time.Duration(binary.BigEndian.Uint64(record.Value)))
				}
				deliveriesLock.Unlock()
				unfinished.Add(-fetches.NumRecords())
			}
		}()
	}
	acknowledged := func(_ *kgo.Record, err error) {
		check(err)
		unfinished.Done()
	}
	return func(end time.Time) int64 {
		sent := 0
		for due := time.Now(); sent < len(ends) || due.Before(end); due = due.Add(time.Duration(float64(time.Second) / *rate)) {
			time.Sleep(time.Until(due))
			record := &kgo.Record{Partition: int32(sent % len(ends)), Value: slices.Clone(value)}
			binary.BigEndian.PutUint64(record.Value, uint64(time.Since(began)))
			// One for the acknowledgement, and one for the delivery.
			unfinished.Add(2)
			producers[sent%pacedClients].Produce(ctx, record, acknowledged)
			sent++
		}
		unfinished.Wait()
		return int64(sent)
	}
}

func printDeliveries() {
	deliveriesLock.Lock()
	defer deliveriesLock.Unlock()
	slices.Sort(deliveries)
	ms := func(share float64) float64 { return 1e3 * deliveries[int(share*float64(len(deliveries)-1))].Seconds() }
	fmt.Printf("{\"count\":%d,\"deliveryMs\":{\"p50\":%.3f,\"p99\":%.3f}}\n", len(deliveries), ms(0.5), ms(0.99))
	deliveries = nil
}
