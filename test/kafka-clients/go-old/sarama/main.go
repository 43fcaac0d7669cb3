// The commands of check-old-sarama.ts. Sarama 1.38 chooses its requests by the configured release of Kafka, whatever the broker advertises.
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
	"syscall"

	"github.com/Shopify/sarama"
)

var task struct {
	Brokers, Topic, Group, Key string
	Compressions               []string
	Settings                   struct{ Version, User, Password string }
}

func main() {
	check(json.Unmarshal([]byte(os.Args[2]), &task))
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	map[string]func(context.Context){"administer": administer, "produce": produce, "read": read, "consume": consume}[os.Args[1]](running)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}

func brokers() []string { return strings.Split(task.Brokers, ",") }

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	if task.Settings.Version != "" {
		config.Version = must(sarama.ParseKafkaVersion(task.Settings.Version))
	}
	config.Net.TLS.Enable = task.Settings.User != ""
	config.Net.SASL.Enable = task.Settings.User != ""
	config.Net.SASL.User, config.Net.SASL.Password = task.Settings.User, task.Settings.Password
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

// Creates the topic, prints the configurations that are not defaults, and deletes it.
func administer(context.Context) {
	admin := must(sarama.NewClusterAdmin(brokers(), newConfig()))
	defer admin.Close()
	retention := "3600000"
	check(admin.CreateTopic(task.Topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 3, ConfigEntries: map[string]*string{"retention.ms": &retention}}, false))
	for _, entry := range must(admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: task.Topic})) {
		if !entry.Default {
			fmt.Println("config", entry.Name, entry.Value)
		}
	}
	check(admin.DeleteTopic(task.Topic))
}

// Writes 30 records with each compression.
func produce(context.Context) {
	for _, name := range task.Compressions {
		config := newConfig()
		check(config.Producer.Compression.UnmarshalText([]byte(name)))
		producer := must(sarama.NewSyncProducer(brokers(), config))
		var messages []*sarama.ProducerMessage
		for number := range 30 {
			value := strconv.Itoa(number)
			messages = append(messages, &sarama.ProducerMessage{Topic: task.Topic, Key: sarama.StringEncoder(task.Key + value), Value: sarama.StringEncoder(value)})
		}
		if failures, failed := producer.SendMessages(messages).(sarama.ProducerErrors); failed {
			log.Fatal(failures[0])
		}
		for _, message := range messages {
			fmt.Println("acked", message.Partition, message.Offset, message.Value)
		}
		check(producer.Close())
	}
}

// Reads all partitions without a group.
func read(running context.Context) {
	consumer := must(sarama.NewConsumer(brokers(), newConfig()))
	for _, partition := range must(consumer.Partitions(task.Topic)) {
		go func() {
			for message := range must(consumer.ConsumePartition(task.Topic, partition, sarama.OffsetOldest)).Messages() {
				fmt.Println("read", message.Partition, message.Offset, string(message.Value))
			}
		}()
	}
	<-running.Done()
}

type member struct{}

func (member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
		fmt.Println("read", message.Partition, message.Offset, string(message.Value))
	}
	return nil
}

func consume(running context.Context) {
	group := must(sarama.NewConsumerGroup(brokers(), task.Group, newConfig()))
	defer group.Close()
	for running.Err() == nil {
		if err := group.Consume(running, []string{task.Topic}, member{}); err != nil {
			fmt.Println("retry", err)
		}
	}
}
