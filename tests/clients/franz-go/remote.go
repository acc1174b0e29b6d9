package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// remote runs a producer that a test operates through standard input (see ../README.md).
func remote(bootstrap, transactionalID string) {
	c := cluster{context.Background(), bootstrap, ""}
	producer := c.producer(transactionalID)
	var sends *kgo.FirstErrPromise
	perform := func(words []string) error {
		switch words[0] {
		case "begin":
			sends = kgo.AbortingFirstErrPromise(producer)
			return producer.BeginTransaction()
		case "send":
			partition := int32(must(strconv.Atoi(words[2])))
			producer.Produce(c, &kgo.Record{Topic: words[1], Partition: partition, Value: []byte(words[3])}, sends.Promise())
			return nil
		case "commit":
			if err := producer.Flush(c); err != nil {
				return err
			}
			if err := sends.Err(); err != nil {
				return err
			}
			return producer.EndTransaction(c, kgo.TryCommit)
		case "abort":
			if err := producer.AbortBufferedRecords(c); err != nil {
				return err
			}
			// The promise of a failed send aborts records too, and must finish before the next transaction has any.
			_ = sends.Err()
			return producer.EndTransaction(c, kgo.TryAbort)
		}
		return fmt.Errorf("unknown command %s", words[0])
	}
	fmt.Println("ok")
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		if err := perform(strings.Fields(commands.Text())); err != nil {
			fmt.Println("failed", strings.Join(strings.Fields(err.Error()), " "))
		} else {
			fmt.Println("ok")
		}
	}
}
