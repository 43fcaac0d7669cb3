// The commands of pipeline.ts for sarama.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

var task struct {
	Brokers, Topic, Output, Group, Key string
	Compressions                       []string
	Settings                           struct{ Version string }
}

func main() {
	check(json.Unmarshal([]byte(os.Args[2]), &task))
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	map[string]func(context.Context){"produce": produce, "consume": consume, "copy": copyRecords}[os.Args[1]](running)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func brokers() []string { return strings.Split(task.Brokers, ",") }

// The version decides which versions of the requests sarama sends.
func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	if task.Settings.Version != "" {
		version, err := sarama.ParseKafkaVersion(task.Settings.Version)
		check(err)
		config.Version = version
	}
	config.Net.MaxOpenRequests = 1
	config.Metadata.Retry.Max = 100
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Retry.Max = 500
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.Retry.Max = 500
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Retry.Backoff = 200 * time.Millisecond
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Interval = 200 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	config.Consumer.Group.Rebalance.Retry.Backoff = 200 * time.Millisecond
	return config
}

func produce(running context.Context) {
	var producers []sarama.SyncProducer
	for _, name := range task.Compressions {
		config := newConfig()
		check(config.Producer.Compression.UnmarshalText([]byte(name)))
		producer, err := sarama.NewSyncProducer(brokers(), config)
		check(err)
		defer producer.Close()
		producers = append(producers, producer)
	}
	for round := 0; running.Err() == nil; round++ {
		var messages []*sarama.ProducerMessage
		for number := round * 30; number < (round+1)*30; number++ {
			value := sarama.StringEncoder(strconv.Itoa(number))
			messages = append(messages, &sarama.ProducerMessage{Topic: task.Topic, Partition: int32(number % 3), Key: sarama.StringEncoder(task.Key), Value: value})
		}
		if failures, failed := producers[round%len(producers)].SendMessages(messages).(sarama.ProducerErrors); failed {
			log.Fatal(failures[0])
		}
		for _, message := range messages {
			fmt.Println("acked", message.Partition, message.Offset, message.Value)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// A handler for the claim of one partition.
type handler func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error

func (handler) Setup(session sarama.ConsumerGroupSession) error {
	fmt.Println("assigned", strings.Trim(fmt.Sprint(session.Claims()[task.Topic]), "[]"))
	return nil
}

func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handle handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	err := handle(session, claim)
	if err != nil {
		fmt.Println("retry", err)
	}
	return err
}

// Sarama ends a session at each rebalance and error, and expects the program to start the next one.
func runSessions(running context.Context, config *sarama.Config, runSession func(sarama.ConsumerGroup) error) {
	group, err := sarama.NewConsumerGroup(brokers(), task.Group, config)
	check(err)
	defer group.Close()
	for running.Err() == nil {
		if err := runSession(group); err != nil {
			fmt.Println("retry", err)
			time.Sleep(200 * time.Millisecond)
		}
	}
}

func consume(running context.Context) {
	runSessions(running, newConfig(), func(group sarama.ConsumerGroup) error {
		return group.Consume(running, []string{task.Topic}, handler(func(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
			for message := range claim.Messages() {
				fmt.Println("read", message.Partition, message.Offset, string(message.Value))
				session.MarkMessage(message, "")
			}
			return nil
		}))
	})
}

// Writes the waiting records twice, and aborts the first transaction.
func copyRecords(running context.Context) {
	config := newConfig()
	config.Consumer.Offsets.AutoCommit.Enable = false
	runSessions(running, config, func(group sarama.ConsumerGroup) error {
		config := newConfig()
		config.Producer.Transaction.ID = task.Group
		// This ends the transaction of the previous session before the group's offsets are read.
		producer, err := sarama.NewSyncProducer(brokers(), config)
		if err != nil {
			return err
		}
		defer producer.Close()
		var turn sync.Mutex
		var failure error
		copyOnce := func(messages []*sarama.ConsumerMessage) error {
			turn.Lock()
			defer turn.Unlock()
			for _, end := range []func() error{producer.AbortTxn, producer.CommitTxn} {
				if failure == nil {
					failure = transact(producer, messages, end)
				}
			}
			return failure
		}
		return group.Consume(running, []string{task.Topic}, handler(func(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
			for first := range claim.Messages() {
				messages := []*sarama.ConsumerMessage{first}
				for len(claim.Messages()) > 0 {
					messages = append(messages, <-claim.Messages())
				}
				if err := copyOnce(messages); err != nil {
					return err
				}
			}
			return nil
		}))
	})
}

func transact(producer sarama.SyncProducer, messages []*sarama.ConsumerMessage, end func() error) error {
	var copies []*sarama.ProducerMessage
	for _, message := range messages {
		copies = append(copies, &sarama.ProducerMessage{Topic: task.Output, Partition: message.Partition, Value: sarama.ByteEncoder(message.Value)})
	}
	if err := producer.BeginTxn(); err != nil {
		return err
	}
	if err := producer.SendMessages(copies); err != nil {
		return err
	}
	if err := producer.AddMessageToTxn(messages[len(messages)-1], task.Group, nil); err != nil {
		return err
	}
	return end()
}
