package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// cluster creates clients and names unique to this run, within a step's deadline.
type cluster struct {
	context.Context
	bootstrap, prefix string
}

func newCluster(bootstrap string) cluster {
	return cluster{context.Background(), bootstrap, rand.Text()[:8] + "-"}
}

func (c cluster) own(name string) string { return c.prefix + name }

func (c cluster) options(more ...kgo.Opt) []kgo.Opt {
	seeds := kgo.SeedBrokers(strings.Split(c.bootstrap, ",")...)
	return append(slices.Concat(more, security()), seeds, kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

func (c cluster) client(more ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(c.options(more...)...))
}

// topic creates one and returns its full name.
func (c cluster) topic(name string, partitions int32) string {
	client := c.client()
	defer client.Close()
	must(kadm.NewClient(client).CreateTopic(c, partitions, 1, nil, c.own(name)))
	return c.own(name)
}

// producer returns an initialized transactional producer.
func (c cluster) producer(name string, more ...kgo.Opt) *kgo.Client {
	producer := c.client(append(more, kgo.TransactionalID(c.own(name)))...)
	_, _, err := producer.ProducerID(c)
	check(err)
	return producer
}

func (c cluster) reader(topic string, isolation kgo.IsolationLevel) *kgo.Client {
	return c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation), kgo.FetchMaxWait(100*time.Millisecond))
}

// read compares the topic's first values.
func (c cluster) read(topic string, isolation kgo.IsolationLevel, expected ...string) {
	reader := c.reader(topic, isolation)
	defer reader.Close()
	same(expected, c.take(reader, len(expected)))
}

// take returns at least count values. A record that should be hidden displaces an expected one.
func (c cluster) take(reader *kgo.Client, count int) (values []string) {
	for len(values) < count {
		fetches := reader.PollFetches(c)
		if err := fetches.Err(); err != nil {
			panic(fmt.Errorf("%w after %d of %d records", err, len(values), count))
		}
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	return values
}

func same(expected, found []string) {
	if !slices.Equal(expected, found) {
		panic(fmt.Errorf("read %q, expected %q", found, expected))
	}
}

// send waits until records are acknowledged, each a topic and a value.
func (c cluster) send(producer *kgo.Client, records ...string) error {
	var batch []*kgo.Record
	for record := range slices.Chunk(records, 2) {
		batch = append(batch, &kgo.Record{Topic: record[0], Value: []byte(record[1])})
	}
	return producer.ProduceSync(c, batch...).FirstErr()
}

// transaction sends these records in one, and ends it.
func (c cluster) transaction(producer *kgo.Client, end kgo.TransactionEndTry, records ...string) {
	check(producer.BeginTransaction())
	check(c.send(producer, records...))
	check(producer.EndTransaction(c, end))
}
