// kafka-go, for the client trial only: kafka-go HOST:PORT remote TRANSACTIONAL_ID
//
// kafka-go has the requests of a transaction, but no producer that sends them. This one retries error responses and refused
// connections. After any other failure it cannot know what was written, and must be replaced.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
)

var background = context.Background()

type producer struct {
	client          *kafka.Client
	transactionalID string
	session         *kafka.ProducerSession
	sequences       map[int]uint32
	added           map[int]bool
}

func main() {
	transport := &kafka.Transport{IdleTimeout: time.Second, MetadataTTL: time.Second}
	client := &kafka.Client{Addr: kafka.TCP(strings.Split(os.Args[1], ",")...), Transport: transport, Timeout: 15 * time.Second}
	p := producer{client: client, transactionalID: os.Args[3], sequences: map[int]uint32{}, added: map[int]bool{}}
	go poll(client, p.transactionalID)
	err := retry(p.init)
	for commands := bufio.NewScanner(os.Stdin); err == nil; err = p.perform(strings.Fields(commands.Text())) {
		fmt.Println("ok")
		if !commands.Scan() {
			return
		}
	}
	fmt.Println("failed", strings.Join(strings.Fields(err.Error()), " "))
}

// poll is a consumer that shares the client. It takes turns with the producer on the pool's connections.
func poll(client *kafka.Client, topic string) {
	for {
		request := kafka.FetchRequest{Topic: topic, MinBytes: 1 << 20, MaxBytes: 1, MaxWait: 50 * time.Millisecond}
		_, _ = client.Fetch(background, &request)
		time.Sleep(50 * time.Millisecond)
	}
}

func retry(call func() error) error {
	for deadline := time.Now().Add(15 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		err := call()
		var code kafka.Error
		isRetriable := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, protocol.ErrNoLeader) ||
			errors.As(err, &code) && (code.Temporary() || code == kafka.ConcurrentTransactions || code == kafka.BrokerNotAvailable)
		if !isRetriable || time.Now().After(deadline) {
			return err
		}
	}
}

func (p *producer) perform(words []string) error {
	switch words[0] {
	case "begin":
		clear(p.added)
		return nil
	case "send":
		partition, err := strconv.Atoi(words[2])
		if err == nil && !p.added[partition] {
			err = retry(func() error { return p.add(words[1], partition) })
			p.added[partition] = true
		}
		if err == nil {
			err = retry(func() error { return p.produce(words[1], partition, words[3]) })
			p.sequences[partition]++
		}
		return err
	case "commit", "abort":
		return retry(func() error { return p.end(words[0] == "commit") })
	}
	return fmt.Errorf("unknown command %s", words[0])
}

func (p *producer) init() error {
	response, err := p.client.InitProducerID(background, &kafka.InitProducerIDRequest{
		TransactionalID: p.transactionalID, TransactionTimeoutMs: 60000, ProducerID: -1, ProducerEpoch: -1,
	})
	if err != nil {
		return err
	}
	p.session = response.Producer
	return response.Error
}

func (p *producer) add(topic string, partition int) error {
	response, err := p.client.AddPartitionsToTxn(background, &kafka.AddPartitionsToTxnRequest{
		TransactionalID: p.transactionalID, ProducerID: p.session.ProducerID, ProducerEpoch: p.session.ProducerEpoch,
		Topics: map[string][]kafka.AddPartitionToTxn{topic: {{Partition: partition}}},
	})
	if err != nil {
		return err
	}
	return response.Topics[topic][0].Error
}

func (p *producer) produce(topic string, partition int, value string) error {
	record := protocol.Record{Value: protocol.NewBytes([]byte(value))}
	records := protocol.RecordSet{Version: 2, Attributes: protocol.Transactional, Records: protocol.NewRecordReader(record)}
	var encoded bytes.Buffer
	if _, err := records.WriteTo(&encoded); err != nil {
		return err
	}
	// The encoder leaves the producer's fields of the batch header empty. A size precedes the batch.
	batch := encoded.Bytes()[4:]
	binary.BigEndian.PutUint64(batch[43:], uint64(p.session.ProducerID))
	binary.BigEndian.PutUint16(batch[51:], uint16(p.session.ProducerEpoch))
	binary.BigEndian.PutUint32(batch[53:], p.sequences[partition])
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	response, err := p.client.RawProduce(background, &kafka.RawProduceRequest{
		Topic: topic, Partition: partition, RequiredAcks: kafka.RequireAll, TransactionalID: p.transactionalID,
		RawRecords: protocol.RawRecordSet{Reader: &encoded},
	})
	if err != nil {
		return err
	}
	return response.Error
}

func (p *producer) end(commit bool) error {
	response, err := p.client.EndTxn(background, &kafka.EndTxnRequest{
		TransactionalID: p.transactionalID, ProducerID: p.session.ProducerID, ProducerEpoch: p.session.ProducerEpoch, Committed: commit,
	})
	if err != nil {
		return err
	}
	return response.Error
}
