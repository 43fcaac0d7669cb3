// Makes the calls of ../../driver.ts with rocketmq-client-go.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

type outgoing struct {
	Body, Tag, Keys, Local string
	Properties             map[string]string
	Queue                  *int
	DelayLevel             int
	DeliverAtMs            int64
}

type call struct {
	ID, Client, Ref                                                   int64
	Op, Address, Namespace, Topic, Group, Filter, From, Mode, Verdict string
	Key                                                               struct{ ID, Secret string }
	SQL, Orderly, Broadcasting                                        bool
	FromMs                                                            int64
	MaxReconsumeTimes                                                 int32
	Messages                                                          []outgoing
}

type object = map[string]any

var (
	objects sync.Map
	lastRef atomic.Int64
	// The result of the local transaction of each message that is being sent.
	outcomes sync.Map

	states = map[string]primitive.LocalTransactionState{
		"COMMIT":   primitive.CommitMessageState,
		"ROLLBACK": primitive.RollbackMessageState,
		"UNKNOWN":  primitive.UnknowState,
	}
	positions = map[string]consumer.ConsumeFromWhere{
		"FIRST_OFFSET": consumer.ConsumeFromFirstOffset,
		"LAST_OFFSET":  consumer.ConsumeFromLastOffset,
		"TIMESTAMP":    consumer.ConsumeFromTimestamp,
	}
)

func main() {
	rlog.SetLogLevel("warn")
	for input := json.NewDecoder(bufio.NewReader(os.Stdin)); ; {
		var c call
		if input.Decode(&c) != nil {
			return
		}
		go func() {
			if result, err := c.perform(); err != nil {
				write(object{"id": c.ID, "error": err.Error()})
			} else {
				write(object{"id": c.ID, "result": result})
			}
		}()
	}
}

func (c call) perform() (any, error) {
	client, _ := objects.Load(c.Client)
	switch c.Op {
	case "producer":
		return start(rocketmq.NewProducer(c.producerOptions()...))
	case "transactional":
		return start(rocketmq.NewTransactionProducer(c, c.producerOptions()...))
	case "push":
		return start(c.push())
	case "send":
		result, err := c.send(client)
		if err != nil || result == nil {
			return true, err
		}
		if result.Status != primitive.SendOK {
			return nil, fmt.Errorf("the send has the status %d", result.Status)
		}
		return object{"id": result.MsgID, "queue": result.MessageQueue.QueueId, "offset": result.QueueOffset}, nil
	case "answer":
		verdict, _ := objects.LoadAndDelete(c.Ref)
		verdict.(chan string) <- c.Verdict
		return true, nil
	case "close":
		return true, client.(interface{ Shutdown() error }).Shutdown()
	}
	return nil, fmt.Errorf("there is no call %s", c.Op)
}

func start(client interface{ Start() error }, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return keep(client), client.Start()
}

// Each client has its own instance name, because it stands for a process.
func (c call) instance() string { return fmt.Sprintf("%d-%d", os.Getpid(), c.ID) }

func (c call) nameServers() primitive.NsResolver {
	return primitive.NewPassthroughResolver(strings.Split(c.Address, ";"))
}

func (c call) credentials() primitive.Credentials {
	return primitive.Credentials{AccessKey: c.Key.ID, SecretKey: c.Key.Secret}
}

func (c call) producerOptions() []producer.Option {
	return []producer.Option{
		producer.WithNsResolver(c.nameServers()), producer.WithCredentials(c.credentials()),
		producer.WithNamespace(c.Namespace), producer.WithGroupName(c.Group), producer.WithInstanceName(c.instance()),
		producer.WithQueueSelector(selector{producer.NewRoundRobinQueueSelector()}),
	}
}

// Takes the queue that a message names, or else the next one.
type selector struct{ next producer.QueueSelector }

func (s selector) Select(message *primitive.Message, queues []*primitive.MessageQueue, last string) *primitive.MessageQueue {
	if message.Queue != nil {
		return queues[message.Queue.QueueId]
	}
	return s.next.Select(message, queues, last)
}

func (c call) send(client any) (*primitive.SendResult, error) {
	ctx := context.Background()
	var messages []*primitive.Message
	for _, o := range c.Messages {
		messages = append(messages, o.message(c.Topic))
	}
	if local := c.Messages[0].Local; local != "" {
		outcomes.Store(messages[0], local)
		defer outcomes.Delete(messages[0])
		result, err := client.(rocketmq.TransactionProducer).SendMessageInTransaction(ctx, messages[0])
		if err != nil {
			return nil, err
		}
		return result.SendResult, nil
	}
	sender := client.(rocketmq.Producer)
	switch c.Mode {
	case "oneWay":
		return nil, sender.SendOneWay(ctx, messages...)
	case "async":
		var result *primitive.SendResult
		done := make(chan error, 1)
		err := sender.SendAsync(ctx, func(_ context.Context, r *primitive.SendResult, err error) {
			result = r
			done <- err
		}, messages...)
		if err == nil {
			err = <-done
		}
		return result, err
	}
	return sender.SendSync(ctx, messages...)
}

func (o outgoing) message(topic string) *primitive.Message {
	var body []byte
	for _, character := range o.Body {
		body = append(body, byte(character))
	}
	message := primitive.NewMessage(topic, body).WithTag(o.Tag).WithKeys(strings.Fields(o.Keys))
	for name, value := range o.Properties {
		message.WithProperty(name, value)
	}
	if o.DelayLevel > 0 {
		message.WithDelayTimeLevel(o.DelayLevel)
	}
	if o.DeliverAtMs > 0 {
		message.WithProperty("TIMER_DELIVER_MS", strconv.FormatInt(o.DeliverAtMs, 10))
	}
	if o.Queue != nil {
		message.Queue = &primitive.MessageQueue{QueueId: *o.Queue}
	}
	return message
}

func (c call) ExecuteLocalTransaction(message *primitive.Message) primitive.LocalTransactionState {
	outcome, _ := outcomes.Load(message)
	return states[outcome.(string)]
}

func (c call) CheckLocalTransaction(message *primitive.MessageExt) primitive.LocalTransactionState {
	return states[c.ask(message)]
}

func (c call) push() (rocketmq.PushConsumer, error) {
	model, kind, failure := consumer.Clustering, consumer.TAG, consumer.ConsumeRetryLater
	if c.Broadcasting {
		model = consumer.BroadCasting
	}
	if c.SQL {
		kind = consumer.SQL92
	}
	if c.Orderly {
		failure = consumer.SuspendCurrentQueueAMoment
	}
	client, err := rocketmq.NewPushConsumer(
		consumer.WithNsResolver(c.nameServers()), consumer.WithCredentials(c.credentials()),
		consumer.WithNamespace(c.Namespace), consumer.WithGroupName(c.Group), consumer.WithInstance(c.instance()),
		consumer.WithConsumerModel(model), consumer.WithConsumerOrder(c.Orderly),
		consumer.WithMaxReconsumeTimes(c.MaxReconsumeTimes), consumer.WithConsumeFromWhere(positions[c.From]),
		consumer.WithConsumeTimestamp(time.UnixMilli(c.FromMs).UTC().Format("20060102150405")),
	)
	if err != nil {
		return nil, err
	}
	return client, client.Subscribe(c.Topic, consumer.MessageSelector{Type: kind, Expression: c.Filter},
		func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			if c.ask(messages[0]) == "SUCCESS" {
				return consumer.ConsumeSuccess, nil
			}
			return failure, nil
		})
}

func (c call) ask(message *primitive.MessageExt) string {
	var body []rune
	for _, b := range message.Body {
		body = append(body, rune(b))
	}
	verdict := make(chan string, 1)
	write(object{"id": c.ID, "question": keep(verdict), "message": object{
		"id": message.MsgId, "topic": message.Topic, "body": string(body), "properties": message.GetProperties(),
		"queue": message.Queue.QueueId, "offset": message.QueueOffset, "reconsumeTimes": message.ReconsumeTimes,
	}})
	return <-verdict
}

func keep(value any) int64 {
	ref := lastRef.Add(1)
	objects.Store(ref, value)
	return ref
}

func write(reply object) {
	line, _ := json.Marshal(reply)
	os.Stdout.Write(append(line, '\n'))
}
