package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"samsa/compat"
)

// failover is a producer and a group that go on while nodes fail, with the commands of cluster/clients.test.ts.
func failover(addresses string) map[string]compat.Command {
	seeds := kgo.SeedBrokers(strings.Split(addresses, ",")...)
	written := make(chan error, 1)
	over := make(chan struct{})
	count := 0
	var read sync.Map

	write := func(topic string) error {
		producer, err := kgo.NewClient(seeds)
		if err != nil {
			return err
		}
		defer producer.Close()
		for {
			select {
			case <-over:
				return nil
			case <-time.After(5 * time.Millisecond):
			}
			value := fmt.Appendf(nil, "%d", count)
			if err := producer.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Key: value, Value: value}).FirstErr(); err != nil {
				return err
			}
			count++
		}
	}
	return map[string]compat.Command{
		"begin": func(words []string) (string, error) {
			topic := words[0]
			consumer, err := kgo.NewClient(seeds, kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
			if err != nil {
				return "", err
			}
			go func() {
				for {
					consumer.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) { read.Store(string(record.Value), true) })
				}
			}()
			go func() { written <- write(topic) }()
			return "", nil
		},
		"end": func([]string) (string, error) {
			close(over)
			err := <-written
			readAll := compat.Until("everything to be read", func() bool {
				for number := range count {
					if _, found := read.Load(fmt.Sprint(number)); !found {
						return false
					}
				}
				return true
			})
			return fmt.Sprint(count), errors.Join(err, readAll)
		},
	}
}
