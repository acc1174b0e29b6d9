// Copies "input" to "output" exactly once with franz-go, unless the argument names a bug to plant.
package main

import (
	"context"
	"crypto/rand"
	"log"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	none             = "none"
	readUncommitted  = "read-uncommitted"
	ignoreSendErrors = "ignore-send-errors"
	stateAfterAbort  = "state-after-abort"
)

func main() {
	bug := none
	if len(os.Args) > 1 {
		bug = os.Args[1]
	}
	if !slices.Contains([]string{none, readUncommitted, ignoreSendErrors, stateAfterAbort}, bug) {
		log.Fatalf("unknown bug %q", bug)
	}
	log.Fatal(run(context.Background(), bug))
}

func run(ctx context.Context, bug string) error {
	options := []kgo.Opt{
		kgo.SeedBrokers(os.Getenv("KAFKA_BOOTSTRAP_SERVERS")),
		// KIP-447: the group fences zombies, so the ID only has to be unique.
		kgo.TransactionalID("copier-" + rand.Text()),
		kgo.ConsumerGroup("copier"),
		kgo.ConsumeTopics("input"),
	}
	if bug != readUncommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for {
		fetches := session.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var copies []*kgo.Record
		for _, record := range fetches.Records() {
			if bug == stateAfterAbort {
				// An abort does not roll this deduplication cache back.
				if seen[string(record.Key)] {
					continue
				}
				seen[string(record.Key)] = true
			}
			copies = append(copies, &kgo.Record{Topic: "output", Key: record.Key, Value: record.Value})
		}
		sent := session.ProduceSync(ctx, copies...).FirstErr() == nil
		// The session rewinds to the committed offsets after an abort.
		if _, err := session.End(ctx, kgo.TransactionEndTry(sent || bug == ignoreSendErrors)); err != nil {
			return err
		}
	}
}
