// Runs the steps, or the named ones, on a broker with franz-go: franz-go HOST:PORT [STEP...] prints a line a step.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const stepWithin = 60 * time.Second

func main() {
	if len(os.Args) == 4 && os.Args[2] == "remote" {
		remote(os.Args[1], os.Args[3])
		return
	}
	steps := []struct {
		name string
		run  func(cluster)
	}{
		{"init", initialise},
		{"commit", commit},
		{"abort", abort},
		{"fence", fence},
		{"timeout", timeout},
		{"transform", transform},
		{"kip-848", transformByBroker},
		{"isolation", isolation},
		{"partitions", partitions},
		{"recover", abortAndContinue},
	}
	cluster, named := newCluster(os.Args[1]), os.Args[2:]
	for _, step := range steps {
		if len(named) == 0 || slices.Contains(named, step.name) {
			fmt.Println(outcome(step.name, step.run, cluster))
		}
	}
}

func outcome(name string, run func(cluster), c cluster) (line string) {
	within, cancel := context.WithTimeout(context.Background(), stepWithin)
	defer cancel()
	defer func() {
		if problem := recover(); problem != nil {
			line = "failed " + name + ": " + strings.Join(strings.Fields(fmt.Sprint(problem)), " ")
		}
	}()
	c.Context = within
	run(c)
	return "ok " + name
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
