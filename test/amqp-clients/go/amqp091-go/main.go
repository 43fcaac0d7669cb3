// A driver of survive.ts.
package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

var next = 0

func main() {
	command, urls, queue := os.Args[1], strings.Split(os.Args[2], ","), os.Args[3]
	for attempt := 0; ; attempt++ {
		fmt.Fprintln(os.Stderr, run(command, urls[attempt%len(urls)], queue))
		time.Sleep(50 * time.Millisecond)
	}
}

func run(command, url, queue string) error {
	connection, err := amqp.Dial(url)
	if err != nil {
		return err
	}
	defer connection.Close()
	fmt.Println("connected")
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	if _, err = channel.QueueDeclare(queue, true, false, false, false, nil); err != nil {
		return err
	}
	if command == "produce" {
		return produce(channel, queue)
	}
	return consume(channel, queue)
}

func produce(channel *amqp.Channel, queue string) error {
	if err := channel.Confirm(false); err != nil {
		return err
	}
	for ; ; time.Sleep(20 * time.Millisecond) {
		confirmations := map[int]*amqp.DeferredConfirmation{}
		for range 20 {
			next++
			confirmation, err := channel.PublishWithDeferredConfirm("", queue, false, false, amqp.Publishing{Body: []byte(strconv.Itoa(next))})
			if err != nil {
				return err
			}
			confirmations[next] = confirmation
		}
		for number, confirmation := range confirmations {
			if confirmation.Wait() {
				fmt.Println("acked", number)
			}
		}
	}
}

func consume(channel *amqp.Channel, queue string) error {
	if err := channel.Qos(50, 0, false); err != nil {
		return err
	}
	deliveries, err := channel.Consume(queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for delivery := range deliveries {
		fmt.Println("read", string(delivery.Body), map[bool]int{true: 1}[delivery.Redelivered])
		if err := delivery.Ack(false); err != nil {
			return err
		}
	}
	return errors.New("the channel is closed")
}
