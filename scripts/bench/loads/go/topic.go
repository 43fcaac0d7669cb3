package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Retries while the brokers start, or learn about a new topic.
func retry(limit time.Duration, attempt func() error) {
	end := time.Now().Add(limit)
	for err := attempt(); err != nil; err = attempt() {
		if time.Now().After(end) {
			check(fmt.Errorf("topic %s: %w", *topic, err))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func createTopic(admin *kgo.Client) {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: *topic, NumPartitions: 6, ReplicationFactor: 3, Configs: []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "min.insync.replicas", Value: new("2")}, {Name: "flush.messages", Value: flushMessages},
	}}}
	retry(patience, func() error {
		// Kafka would give a broker that is still starting no partition to lead.
		if cluster, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, admin); err != nil || len(cluster.Brokers) < 3 {
			return errors.Join(errors.New("fewer than three brokers are up"), err)
		}
		return nil
	})
	response, err := request.RequestWith(ctx, admin)
	check(err)
	check(kerr.ErrorForCode(response.Topics[0].ErrorCode))
}

func deleteTopic(admin *kgo.Client) {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.TopicNames, request.Topics = []string{*topic}, []kmsg.DeleteTopicsRequestTopic{{Topic: topic}}
	response, err := request.RequestWith(ctx, admin)
	check(err)
	check(kerr.ErrorForCode(response.Topics[0].ErrorCode))
}

// Returns the end offset of each partition when all leaders answer. A Kafka leader that is not ready can put a producer's first batches out of order.
func untilLed(admin *kgo.Client) (ends []int64) {
	retry(patience/2, func() error {
		metadata, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: topic}}}).RequestWith(ctx, admin)
		if err == nil {
			err = kerr.ErrorForCode(metadata.Topics[0].ErrorCode)
		}
		if err != nil {
			return err
		}
		ends = make([]int64, len(metadata.Topics[0].Partitions))
		wanted := kmsg.ListOffsetsRequestTopic{Topic: *topic}
		for at := range ends {
			wanted.Partitions = append(wanted.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: int32(at), CurrentLeaderEpoch: -1, Timestamp: -1})
		}
		request := kmsg.NewPtrListOffsetsRequest()
		request.Topics = append(request.Topics, wanted)
		response, err := request.RequestWith(ctx, admin)
		if err != nil {
			return err
		}
		for _, partition := range response.Topics[0].Partitions {
			ends[partition.Partition] = partition.Offset
			err = errors.Join(err, kerr.ErrorForCode(partition.ErrorCode))
		}
		return err
	})
	return ends
}
