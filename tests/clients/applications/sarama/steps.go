package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
)

// session has one name for its topic, its group and its transactional ID.
type session struct {
	name     string
	client   sarama.Client
	admin    sarama.ClusterAdmin
	producer sarama.SyncProducer
}

// The steps of tests/clients/README.md whose requests the tests delay or reject.
var steps = map[string]func(session){
	"commit": func(s session) {
		check(s.transaction("1", s.producer.CommitTxn))
		check(s.transaction("2", s.producer.CommitTxn))
		s.read("1", "2")
	},
	"abort": func(s session) {
		check(s.transaction("aborted", s.producer.AbortTxn))
		check(s.transaction("after", s.producer.CommitTxn))
		s.read("after")
	},
	"transform": func(s session) {
		for offset := range int64(2) {
			check(s.transaction(fmt.Sprint(offset), func() error {
				consumed := &sarama.ConsumerMessage{Topic: s.name, Offset: offset}
				check(s.producer.AddMessageToTxn(consumed, s.name, nil))
				return s.producer.CommitTxn()
			}))
		}
		s.read("0", "1")
		s.awaitOffset(2)
	},
	"recover": func(s session) {
		if s.transaction("first", s.producer.CommitTxn) != nil {
			check(s.producer.AbortTxn())
		}
		check(s.transaction("second", s.producer.CommitTxn))
	},
}

// runStep returns the step's line of output.
func (c *copier) runStep(step string) (line string) {
	defer func() {
		if problem := recover(); problem != nil {
			line = fmt.Sprintf("failed %s: %v", step, problem)
		}
	}()
	if steps[step] == nil {
		return fmt.Sprintf("cannot %s: the program lacks this step", step)
	}
	s := session{name: fmt.Sprintf("sarama-%s-%d", step, time.Now().UnixNano())}
	config := c.config()
	config.Producer.Transaction.ID = s.name
	s.client = must(sarama.NewClient(c.brokers, c.config()))
	s.admin = must(sarama.NewClusterAdminFromClient(s.client))
	check(s.admin.CreateTopic(s.name, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	s.producer = must(sarama.NewSyncProducer(c.brokers, config))
	steps[step](s)
	return "ok " + step
}

func (s session) transaction(value string, end func() error) error {
	check(s.producer.BeginTxn())
	if _, _, err := s.producer.SendMessage(&sarama.ProducerMessage{Topic: s.name, Value: sarama.StringEncoder(value)}); err != nil {
		return err
	}
	return end()
}

func (s session) read(expected ...string) {
	consumer := must(sarama.NewConsumerFromClient(s.client))
	messages := must(consumer.ConsumePartition(s.name, 0, sarama.OffsetOldest)).Messages()
	var values []string
	for range expected {
		select {
		case message := <-messages:
			values = append(values, string(message.Value))
		case <-time.After(30 * time.Second):
		}
	}
	if !slices.Equal(values, expected) {
		panic(fmt.Errorf("read %q, expected %q", values, expected))
	}
}

// awaitOffset polls, because the commit marker may reach the group after the partition.
func (s session) awaitOffset(expected int64) {
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		offsets := must(s.admin.ListConsumerGroupOffsets(s.name, map[string][]int32{s.name: {0}}))
		if offsets.GetBlock(s.name, 0).Offset == expected {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	panic(errors.New("the group does not have the last committed offset"))
}

// check ends the step where something failed.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
