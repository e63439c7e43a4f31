package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// runMember is the same as groups/Member.java: ADDRESS GROUP TOPIC [key=value…].
func runMember(addresses, group, topic string, settings []string) {
	tell := func(event string, words ...any) {
		fmt.Println(append([]any{time.Now().UnixMilli(), event}, words...)...)
	}
	telling := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(ctx context.Context, consumer *kgo.Client, partitions map[string][]int32) {
			var words []any
			for _, partition := range partitions[topic] {
				words = append(words, partition)
			}
			tell(event, words...)
			// This callback replaces the one that commits.
			if event == "revoked" {
				if err := consumer.CommitUncommittedOffsets(ctx); err != nil {
					fmt.Fprintln(os.Stderr, err)
				}
			}
		}
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(addresses, ",")...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(telling("assigned")), kgo.OnPartitionsRevoked(telling("revoked")), kgo.OnPartitionsLost(telling("lost")),
	}
	for _, setting := range settings {
		switch key, value, _ := strings.Cut(setting, "="); {
		case setting == "group.protocol=consumer":
			options = append(options, kgo.ServerSideBalancer())
		case setting == "group.protocol=classic":
			// The assignor that the other clients have by default.
			options = append(options, kgo.Balancers(kgo.RangeBalancer()))
		case key == "session.timeout.ms":
			timeout, _ := time.ParseDuration(value + "ms")
			options = append(options, kgo.SessionTimeout(timeout))
		}
	}
	consumer, err := kgo.NewClient(options...)
	if err != nil {
		panic(err)
	}
	ctx, leave := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		leave()
	}()
	tell("joins")
	for ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			tell("read", fmt.Sprintf("%d:%d", record.Partition, record.Offset))
		})
		consumer.AllowRebalance()
	}
	consumer.Close()
}
