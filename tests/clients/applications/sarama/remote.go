package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
)

// remote runs a producer that a test operates through standard input (see ../../README.md).
func (c *copier) remote(transactionalID string) {
	config := c.config()
	config.Producer.Transaction.ID = transactionalID
	config.Producer.Partitioner = sarama.NewManualPartitioner
	producer := must(sarama.NewSyncProducer(c.brokers, config))
	fmt.Println("ok")
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		if err := perform(producer, strings.Fields(commands.Text())); err != nil {
			fmt.Println("failed", strings.Join(strings.Fields(err.Error()), " "))
		} else {
			fmt.Println("ok")
		}
	}
}

func perform(producer sarama.SyncProducer, words []string) error {
	switch words[0] {
	case "begin":
		return producer.BeginTxn()
	case "send":
		message := sarama.ProducerMessage{Topic: words[1], Value: sarama.StringEncoder(words[3])}
		message.Partition = int32(must(strconv.Atoi(words[2])))
		_, _, err := producer.SendMessage(&message)
		return err
	case "commit":
		return producer.CommitTxn()
	case "abort":
		return producer.AbortTxn()
	}
	return fmt.Errorf("unknown command %s", words[0])
}
