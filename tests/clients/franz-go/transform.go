package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	inputPartitions = 4
	// The number of copied records that shows that a member has partitions.
	share = 20
)

// member copies one topic to another, each poll in a transaction with its offsets.
type member struct {
	session *kgo.GroupTransactSession
	copied  atomic.Int64
	stop    context.CancelFunc
	ended   chan error
}

func (c cluster) member(name, input, output string, more ...kgo.Opt) *member {
	options := c.options(append(more, kgo.TransactionalID(c.own(name)), kgo.ConsumerGroup(c.own("copiers")),
		kgo.ConsumeTopics(input), kgo.FetchIsolationLevel(committed), kgo.RequireStableFetchOffsets(),
		kgo.HeartbeatInterval(200*time.Millisecond))...)
	context, stop := context.WithCancel(c)
	m := &member{session: must(kgo.NewGroupTransactSession(options...)), stop: stop, ended: make(chan error, 1)}
	go func() { m.ended <- m.run(context, output) }()
	return m
}

func (m *member) run(stopping context.Context, output string) error {
	for {
		fetches := m.session.PollFetches(stopping)
		if stopping.Err() != nil {
			return nil
		}
		if err := errors.Join(fetches.Err(), m.session.Begin()); err != nil {
			return err
		}
		fetches.EachRecord(func(record *kgo.Record) {
			m.session.Produce(context.Background(), &kgo.Record{Topic: output, Value: []byte("copy of " + string(record.Value))}, nil)
		})
		// Not committed: a rebalance intervened, and the partitions' new owner copies these records.
		done, err := m.session.End(context.Background(), kgo.TryCommit)
		if err != nil {
			return err
		}
		if done {
			m.copied.Add(int64(fetches.NumRecords()))
		}
	}
}

// count is how many records it has copied in committed transactions.
func (m *member) count() int {
	select {
	case err := <-m.ended:
		panic(fmt.Errorf("a member has exited: %w", err))
	default:
		return int(m.copied.Load())
	}
}

func (m *member) close() {
	m.stop()
	<-m.ended
	m.session.Close()
}

func transform(c cluster) { c.transform() }

// transformByBroker does it by the protocol of KIP-848, in which the broker assigns the partitions.
func transformByBroker(c cluster) {
	c.prefix += "by-broker-"
	c.transform(kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
}

// transform: two members of a group copy a topic, and the second joins in the middle.
func (c cluster) transform(group ...kgo.Opt) {
	input, output := c.topic("input", inputPartitions), c.topic("output", 1)
	feed, sent := c.client(), 0
	defer feed.Close()
	feedUntil := func(done func() bool) {
		for ; !done(); sent++ {
			record := &kgo.Record{Topic: input, Partition: int32(sent % inputPartitions), Value: fmt.Appendf(nil, "%06d", sent)}
			check(feed.ProduceSync(c, record).FirstErr())
			time.Sleep(5 * time.Millisecond)
		}
	}
	first := c.member("first", input, output, group...)
	feedUntil(func() bool { return first.count() >= share })
	second := c.member("second", input, output, group...)
	feedUntil(func() bool { return second.count() >= share })
	before := first.count()
	feedUntil(func() bool { return first.count() >= before+share })
	for first.count()+second.count() < sent {
		check(c.Err())
		time.Sleep(10 * time.Millisecond)
	}
	first.close()
	second.close()

	last, reader := c.producer("last"), c.reader(output, committed)
	defer last.Close()
	defer reader.Close()
	c.transaction(last, kgo.TryCommit, output, "end")
	var expected []string
	for number := range sent {
		expected = append(expected, fmt.Sprintf("copy of %06d", number))
	}
	same(append(expected, "end"), slices.Sorted(slices.Values(c.take(reader, sent+1))))
}
