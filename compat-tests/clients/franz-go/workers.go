package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"samsa/compat"
)

type worker struct {
	client     *kgo.Client
	isImplicit bool
	polled     map[string]*kgo.Record
	// Guards refusals, the error codes of acknowledgements since the last commit.
	mutex    sync.Mutex
	refusals []string
}

// workers are share consumers, with the commands of share-groups/workers.ts.
func workers(addresses string) map[string]compat.Command {
	all := map[string]*worker{}
	statuses := map[string]kgo.AckStatus{"ACCEPT": kgo.AckAccept, "RELEASE": kgo.AckRelease, "REJECT": kgo.AckReject, "RENEW": kgo.AckRenew}
	return map[string]compat.Command{
		"open": func(words []string) (_ string, err error) {
			w := &worker{isImplicit: words[2] == "implicit", polled: map[string]*kgo.Record{}}
			options := []kgo.Opt{
				kgo.SeedBrokers(strings.Split(addresses, ",")...), kgo.ShareGroup(words[1]), kgo.ConsumeTopics(words[4:]...),
				kgo.FetchMaxWait(100 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond), kgo.ShareAckCallback(w.acknowledged),
			}
			if limit, _ := strconv.Atoi(words[3]); limit > 0 {
				options = append(options, kgo.ShareMaxRecords(int32(limit)), kgo.ShareMaxRecordsStrict())
			}
			all[words[0]] = w
			w.client, err = kgo.NewClient(options...)
			return "", err
		},
		"poll": func(words []string) (string, error) {
			w := all[words[0]]
			ms, _ := strconv.Atoi(words[1])
			ctx, cancel := context.WithTimeout(context.Background(), time.Duration(ms)*time.Millisecond)
			defer cancel()
			fetches := w.client.PollFetches(ctx)
			var answer []string
			for _, record := range fetches.Records() {
				place := fmt.Sprintf("%s/%d/%d", record.Topic, record.Partition, record.Offset)
				w.polled[place] = record
				answer = append(answer, fmt.Sprintf("%s/%d/%s", place, record.DeliveryCount(), record.Value))
			}
			if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) && !kerr.IsRetriable(err) {
				return "", err
			}
			return strings.Join(answer, " "), nil
		},
		"ack": func(words []string) (string, error) {
			for _, place := range words[2:] {
				all[words[0]].polled[place].Ack(statuses[words[1]])
			}
			return "", nil
		},
		"commit": func(words []string) (string, error) {
			w := all[words[0]]
			if w.isImplicit {
				w.client.MarkAcks(kgo.AckAccept)
			}
			ctx, cancel := background()
			defer cancel()
			err := w.client.FlushAcks(ctx)
			w.mutex.Lock()
			defer w.mutex.Unlock()
			answer := strings.Join(w.refusals, " ")
			w.refusals = nil
			return answer, err
		},
		"close": func(words []string) (string, error) {
			all[words[0]].client.Close()
			return "", nil
		},
	}
}

func (w *worker) acknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	var refusal *kerr.Error
	if err := results.Error(); errors.As(err, &refusal) {
		w.refusals = append(w.refusals, strconv.Itoa(int(refusal.Code)))
	} else if err != nil {
		w.refusals = append(w.refusals, "-1")
	}
}
