package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"samsa/compat"
)

// transactions has the commands of transactions/scenarios.ts.
func transactions(address string) map[string]compat.Command {
	producers := map[string]sarama.SyncProducer{}
	return map[string]compat.Command{
		"init": func(words []string) (string, error) {
			producer, err := transactional(address, words[1])
			producers[words[0]] = producer
			return "", err
		},
		"begin": func(words []string) (string, error) { return "", producers[words[0]].BeginTxn() },
		"send": func(words []string) (string, error) {
			count, err := strconv.Atoi(words[3])
			var values []string
			for i := range count {
				values = append(values, fmt.Sprintf("%s%d", words[2], i))
			}
			return "", errors.Join(err, sendValues(producers[words[0]], words[1], values))
		},
		"commit":    func(words []string) (string, error) { return "", producers[words[0]].CommitTxn() },
		"abort":     func(words []string) (string, error) { return "", producers[words[0]].AbortTxn() },
		"read":      func(words []string) (string, error) { return readToEnd(address, words[0], words[1]) },
		"transform": func(words []string) (string, error) { return transform(address, words) },
		"process":   func(words []string) (string, error) { return "", process(address, words[0], words[1]) },
	}
}

func transactional(address, id string) (sarama.SyncProducer, error) {
	return sarama.NewSyncProducer([]string{address}, config(func(c *sarama.Config) {
		c.Producer.Idempotent = true
		c.Producer.Transaction.ID = id
		c.Net.MaxOpenRequests = 1
	}))
}

func sendValues(producer sarama.SyncProducer, topic string, values []string) error {
	var messages []*sarama.ProducerMessage
	for i, value := range values {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Partition: int32(i % 2), Value: sarama.StringEncoder(value)})
	}
	err := producer.SendMessages(messages)
	var failed sarama.ProducerErrors
	if errors.As(err, &failed) {
		return failed[0].Err
	}
	return err
}

func readToEnd(address, topic, isolation string) (string, error) {
	consumer, err := sarama.NewConsumer([]string{address}, config(func(c *sarama.Config) {
		if isolation == "committed" {
			c.Consumer.IsolationLevel = sarama.ReadCommitted
		}
	}))
	if err != nil {
		return "", err
	}
	defer consumer.Close()
	messages := make(chan *sarama.ConsumerMessage)
	for index := range int32(2) {
		partition, err := consumer.ConsumePartition(topic, index, sarama.OffsetOldest)
		if err != nil {
			return "", err
		}
		defer partition.AsyncClose()
		go func() {
			for message := range partition.Messages() {
				messages <- message
			}
		}()
	}
	var values []string
	for !slices.Contains(values, "0:end0") || !slices.Contains(values, "1:end1") {
		message := <-messages
		values = append(values, fmt.Sprintf("%d:%s", message.Partition, message.Value))
	}
	return strings.Join(values, " "), nil
}

// transformer is a member of a group that hands its session and its messages over.
type transformer struct {
	session  chan sarama.ConsumerGroupSession
	messages chan *sarama.ConsumerMessage
}

func (t transformer) Setup(session sarama.ConsumerGroupSession) error {
	t.session <- session
	return nil
}

func (t transformer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (t transformer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		select {
		case t.messages <- message:
		case <-session.Context().Done():
		}
	}
	return nil
}

func transform(address string, words []string) (string, error) {
	id, group, source, sink := words[0], words[1], words[2], words[3]
	most, err := strconv.Atoi(words[4])
	if err != nil {
		return "", err
	}
	producer, err := transactional(address, id)
	if err != nil {
		return "", err
	}
	defer producer.Close()
	return asMember(address, group, source, func(session sarama.ConsumerGroupSession, messages <-chan *sarama.ConsumerMessage) (string, error) {
		taken := []*sarama.ConsumerMessage{<-messages}
		for quiet := false; !quiet && len(taken) < most; {
			select {
			case message := <-messages:
				taken = append(taken, message)
			case <-time.After(200 * time.Millisecond):
				quiet = true
			}
		}
		if err := producer.BeginTxn(); err != nil {
			return "", err
		}
		var values []string
		for _, message := range taken {
			values = append(values, string(message.Value)+"!")
		}
		if err := sendValues(producer, sink, values); err != nil {
			return "", err
		}
		for _, message := range taken {
			if err := addPosition(producer, session, group, message); err != nil {
				return "", err
			}
		}
		end := producer.AbortTxn
		if words[5] == "commit" {
			end = producer.CommitTxn
		}
		return strconv.Itoa(len(taken)), end()
	})
}

// addPosition commits partition 0 with the call of sarama's example, and the others with the member's ID and generation.
func addPosition(producer sarama.SyncProducer, session sarama.ConsumerGroupSession, group string, message *sarama.ConsumerMessage) error {
	if message.Partition == 0 {
		return producer.AddMessageToTxn(message, group, nil)
	}
	return producer.AddMessageToTxnWithGroupMetadata(message, sarama.NewConsumerGroupMetadataFromSession(session, group, nil), nil)
}

func process(address, group, topic string) error {
	_, err := asMember(address, group, topic, func(session sarama.ConsumerGroupSession, messages <-chan *sarama.ConsumerMessage) (string, error) {
		session.MarkMessage(<-messages, "")
		session.Commit()
		return "", nil
	})
	return err
}

// asMember joins a group, and leaves it when work returns.
func asMember(address, group, topic string, work func(sarama.ConsumerGroupSession, <-chan *sarama.ConsumerMessage) (string, error)) (string, error) {
	member, err := sarama.NewConsumerGroup([]string{address}, group, config(func(c *sarama.Config) {
		c.Consumer.IsolationLevel = sarama.ReadCommitted
		c.Consumer.Offsets.AutoCommit.Enable = false
	}))
	if err != nil {
		return "", err
	}
	defer member.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	handler := transformer{make(chan sarama.ConsumerGroupSession, 1), make(chan *sarama.ConsumerMessage)}
	ended := make(chan error, 1)
	go func() { ended <- member.Consume(ctx, []string{topic}, handler) }()
	select {
	case session := <-handler.session:
		return work(session, handler.messages)
	case err := <-ended:
		return "", err
	}
}
