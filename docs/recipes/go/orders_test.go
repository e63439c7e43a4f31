package orders

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func connect(t *testing.T, samsa Broker, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(samsa.BootstrapServers))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestAnOrderIsStoredOnceIfItsAcknowledgementIsLost(t *testing.T) {
	samsa := Samsa(t)
	samsa.Post(t, "/topics", Fields{"name": "orders"}, nil)
	samsa.Post(t, "/faults", Fields{"api": "Produce", "after": true, "disconnect": true, "count": 1}, nil)

	order := &kgo.Record{Topic: "orders", Value: []byte("tea")}
	if err := connect(t, samsa).ProduceSync(t.Context(), order).FirstErr(); err != nil {
		t.Fatal(err)
	}

	var topic struct{ Records []struct{ Value string } }
	samsa.Post(t, "/topics/orders/wait", Fields{"count": 1}, &topic)
	if len(topic.Records) != 1 || topic.Records[0].Value != "tea" {
		t.Fatalf("got %v", topic.Records)
	}
}

func TestAnOrderIsConsumedAndCommitted(t *testing.T) {
	samsa := Samsa(t)
	samsa.Post(t, "/topics/orders/records", Fields{"records": []Fields{{"value": "milk"}}}, nil)

	consumer := connect(t, samsa, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	orders := consumer.PollFetches(t.Context()).Records()
	if len(orders) != 1 || string(orders[0].Value) != "milk" {
		t.Fatalf("got %v", orders)
	}
	if err := consumer.CommitRecords(t.Context(), orders...); err != nil {
		t.Fatal(err)
	}
	samsa.Post(t, "/groups/billing/wait", Fields{}, nil)
}
