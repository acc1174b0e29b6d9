// Command sarama copies records in transactions, with one producer for each input partition.
// Arguments: HOST:PORT default|newest (the protocol version), or HOST:PORT STEP for one of the steps in steps.go.
//
// It exits on any error. After a restart, InitProducerId aborts the transaction that was left open.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

const groupID = "sarama"

type copier struct {
	brokers   []string
	version   sarama.KafkaVersion
	producers map[int32]sarama.SyncProducer
}

func main() {
	sarama.Logger = log.Default()
	c := &copier{brokers: strings.Split(os.Args[1], ","), version: sarama.DefaultVersion}
	switch os.Args[2] {
	case "default":
	case "newest":
		c.version = sarama.MaxVersion
	case "remote":
		c.remote(os.Args[3])
		return
	default:
		fmt.Println(c.runStep(os.Args[2]))
		return
	}
	log.Fatal(c.run())
}

func (c *copier) run() error {
	client, err := sarama.NewClient(c.brokers, c.config())
	if err != nil {
		return err
	}
	partitions, err := client.Partitions("input")
	if err != nil {
		return err
	}
	// Fence the previous process before reading its offsets, so that none are still pending.
	c.producers = make(map[int32]sarama.SyncProducer)
	for _, partition := range partitions {
		config := c.config()
		config.Producer.Transaction.ID = fmt.Sprintf("sarama-%d", partition)
		if c.producers[partition], err = sarama.NewSyncProducer(c.brokers, config); err != nil {
			return err
		}
	}
	group, err := sarama.NewConsumerGroupFromClient(groupID, client)
	if err != nil {
		return err
	}
	if err := group.Consume(context.Background(), []string{"input"}, c); err != nil {
		return err
	}
	return fmt.Errorf("the session of group %s ended", groupID)
}

func (c *copier) config() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = c.version
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	return config
}

func (*copier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*copier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *copier) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for first := range claim.Messages() {
		batch := []*sarama.ConsumerMessage{first}
		for range len(claim.Messages()) {
			batch = append(batch, <-claim.Messages())
		}
		if err := copyBatch(c.producers[claim.Partition()], batch); err != nil {
			log.Fatal(err)
		}
	}
	return nil
}

func copyBatch(producer sarama.SyncProducer, batch []*sarama.ConsumerMessage) error {
	if err := producer.BeginTxn(); err != nil {
		return err
	}
	var copies []*sarama.ProducerMessage
	for _, message := range batch {
		copies = append(copies, &sarama.ProducerMessage{Topic: "output", Value: sarama.ByteEncoder(message.Value)})
	}
	if err := producer.SendMessages(copies); err != nil {
		return err
	}
	if err := producer.AddMessageToTxn(batch[len(batch)-1], groupID, nil); err != nil {
		return err
	}
	// Keep the transaction open long enough for a kill to find it.
	time.Sleep(300 * time.Millisecond)
	return producer.CommitTxn()
}
