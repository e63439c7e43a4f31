package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"samsa/compat"
)

// transactions has the commands of transactions/scenarios.ts.
func transactions(address string) map[string]compat.Command {
	producers := map[string]*kgo.Client{}
	end := func(commit kgo.TransactionEndTry) compat.Command {
		return func(words []string) (string, error) {
			ctx, cancel := background()
			defer cancel()
			return "", producers[words[0]].EndTransaction(ctx, commit)
		}
	}
	return map[string]compat.Command{
		"init": func(words []string) (string, error) {
			ctx, cancel := background()
			defer cancel()
			producer := client(address, kgo.TransactionalID(words[1]), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			producers[words[0]] = producer
			_, _, err := producer.ProducerID(ctx)
			return "", err
		},
		"begin": func(words []string) (string, error) { return "", producers[words[0]].BeginTransaction() },
		"send": func(words []string) (string, error) {
			ctx, cancel := background()
			defer cancel()
			count, err := strconv.Atoi(words[3])
			var records []*kgo.Record
			for i := range count {
				records = append(records, &kgo.Record{Topic: words[1], Partition: int32(i % 2), Value: fmt.Appendf(nil, "%s%d", words[2], i)})
			}
			return "", errors.Join(err, producers[words[0]].ProduceSync(ctx, records...).FirstErr())
		},
		"commit":    end(kgo.TryCommit),
		"abort":     end(kgo.TryAbort),
		"read":      func(words []string) (string, error) { return readToEnd(address, words[0], words[1]) },
		"transform": func(words []string) (string, error) { return transform(address, words) },
		"process":   func(words []string) (string, error) { return "", process(address, words[0], words[1]) },
	}
}

func readToEnd(address, topic, isolation string) (string, error) {
	start := map[int32]kgo.Offset{0: kgo.NewOffset().AtStart(), 1: kgo.NewOffset().AtStart()}
	level := kgo.ReadUncommitted()
	if isolation == "committed" {
		level = kgo.ReadCommitted()
	}
	consumer := client(address, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: start}), kgo.FetchIsolationLevel(level))
	defer consumer.Close()
	var values []string
	for !slices.Contains(values, "0:end0") || !slices.Contains(values, "1:end1") {
		records, err := take(consumer, 1)
		if err != nil {
			return "", err
		}
		for _, record := range records {
			values = append(values, fmt.Sprintf("%d:%s", record.Partition, record.Value))
		}
	}
	return strings.Join(values, " "), nil
}

func transform(address string, words []string) (string, error) {
	ctx, cancel := background()
	defer cancel()
	most, err := strconv.Atoi(words[4])
	if err != nil {
		return "", err
	}
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(address), kgo.TransactionalID(words[0]), kgo.ConsumerGroup(words[1]),
		kgo.ConsumeTopics(words[2]), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return "", err
	}
	defer session.Close()
	fetches := session.PollRecords(ctx, most)
	if err := fetches.Err(); err != nil {
		return "", err
	}
	if err := session.Begin(); err != nil {
		return "", err
	}
	var records []*kgo.Record
	for i, record := range fetches.Records() {
		records = append(records, &kgo.Record{Topic: words[3], Partition: int32(i % 2), Value: fmt.Appendf(nil, "%s!", record.Value)})
	}
	if err := session.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return "", err
	}
	commit := words[5] == "commit"
	committed, err := session.End(ctx, kgo.TransactionEndTry(commit))
	return strconv.Itoa(len(records)), errors.Join(err, compat.Expect(committed == commit, "committed: %t", committed))
}

func process(address, group, topic string) error {
	ctx, cancel := background()
	defer cancel()
	consumer := client(address, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	defer consumer.Close()
	if _, err := take(consumer, 1); err != nil {
		return err
	}
	return consumer.CommitUncommittedOffsets(ctx)
}
