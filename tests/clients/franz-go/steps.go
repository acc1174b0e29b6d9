package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	committed   = kgo.ReadCommitted()
	uncommitted = kgo.ReadUncommitted()
)

func initialise(c cluster) {
	// The second iteration acts as a restarted producer.
	for range 2 {
		c.producer("init").Close()
	}
}

func commit(c cluster) {
	first, second := c.topic("commit-a", 1), c.topic("commit-b", 1)
	producer := c.producer("commit")
	defer producer.Close()
	c.transaction(producer, kgo.TryCommit, first, "1", second, "2")
	c.transaction(producer, kgo.TryCommit, first, "3", second, "4")
	c.read(first, committed, "1", "3")
	c.read(second, committed, "2", "4")
}

func abort(c cluster) {
	first, second := c.topic("abort-a", 1), c.topic("abort-b", 1)
	producer := c.producer("abort")
	defer producer.Close()
	c.transaction(producer, kgo.TryAbort, first, "aborted", second, "aborted")
	c.transaction(producer, kgo.TryCommit, first, "after", second, "after")
	for _, topic := range []string{first, second} {
		c.read(topic, committed, "after")
		c.read(topic, uncommitted, "aborted", "after")
	}
}

func fence(c cluster) {
	topic := c.topic("fence", 1)
	zombie := c.producer("fence")
	defer zombie.Close()
	check(zombie.BeginTransaction())
	check(c.send(zombie, topic, "zombie"))
	successor := c.producer("fence")
	defer successor.Close()
	refused(c.send(zombie, topic, "zombie again"))
	refused(zombie.EndTransaction(c, kgo.TryAbort))
	refused(zombie.BeginTransaction())
	c.transaction(successor, kgo.TryCommit, topic, "successor")
	c.read(topic, committed, "successor")
}

func timeout(c cluster) {
	topic := c.topic("timeout", 1)
	idle, plain := c.producer("timeout", kgo.TransactionTimeout(time.Second)), c.client()
	defer idle.Close()
	defer plain.Close()
	check(idle.BeginTransaction())
	check(c.send(idle, topic, "late"))
	check(c.send(plain, topic, "behind it"))
	c.read(topic, committed, "behind it")
	refused(idle.EndTransaction(c, kgo.TryCommit))
}

func abortAndContinue(c cluster) {
	topic := c.topic("recover", 1)
	producer := c.producer("recover")
	defer producer.Close()
	check(producer.BeginTransaction())
	if c.send(producer, topic, "first") != nil || producer.EndTransaction(c, kgo.TryCommit) != nil {
		// An abort whose outcome is unknown may be repeated. A fatal error is returned again.
		if producer.EndTransaction(c, kgo.TryAbort) != nil {
			check(producer.EndTransaction(c, kgo.TryAbort))
		}
	}
	c.transaction(producer, kgo.TryCommit, topic, "second")
}

func isolation(c cluster) {
	topic := c.topic("isolation", 1)
	producer, plain, reader := c.producer("isolation"), c.client(), c.reader(topic, committed)
	defer producer.Close()
	defer plain.Close()
	defer reader.Close()
	c.transaction(producer, kgo.TryCommit, topic, "before")
	check(producer.BeginTransaction())
	check(c.send(producer, topic, "open"))
	check(c.send(plain, topic, "behind it"))
	c.read(topic, uncommitted, "before", "open", "behind it")
	same([]string{"before"}, c.take(reader, 1))
	moment, cancel := context.WithTimeout(c, time.Second/2)
	defer cancel()
	if early := reader.PollFetches(moment); early.NumRecords() > 0 {
		panic(fmt.Errorf("read %d records past the last stable offset", early.NumRecords()))
	}
	must(os.ReadFile(cmp.Or(os.Getenv("TEST_PAUSE"), os.DevNull)))
	check(producer.EndTransaction(c, kgo.TryCommit))
	same([]string{"open", "behind it"}, c.take(reader, 2))
}

func partitions(c cluster) {
	topic := c.topic("partitions", 10)
	producer := c.producer("partitions")
	defer producer.Close()
	var expected []string
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		check(producer.BeginTransaction())
		var records []*kgo.Record
		expected = nil
		for partition := range int32(10) {
			value := fmt.Sprintf("commit %t %d", end, partition)
			records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)})
			expected = append(expected, value)
		}
		check(producer.ProduceSync(c, records...).FirstErr())
		check(producer.EndTransaction(c, end))
	}
	reader := c.reader(topic, committed)
	defer reader.Close()
	same(expected, slices.Sorted(slices.Values(c.take(reader, 10))))
}

// refused expects the error of a fenced producer, or of a transaction that the coordinator has aborted.
func refused(err error) {
	if err == nil {
		panic(errors.New("a call succeeded that should have been rejected"))
	}
	for _, right := range []error{kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState, kerr.TransactionAbortable} {
		if errors.Is(err, right) {
			return
		}
	}
	panic(err)
}
