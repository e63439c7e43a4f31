package orders

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

// franz-go joins and heartbeats on different connections, unlike the other clients. It also refuses a topic whose ID
// has changed, so docs/guides/testing/recipes.md recommends protocol versions that have no topic IDs.
func TestAConnectedConsumerReceivesEachRecordOnceAfterAReset(t *testing.T) {
	samsa := Samsa(t)
	samsa.Post(t, "/topics", Fields{"name": "orders"}, nil)
	consumer := connect(t, samsa, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.HeartbeatInterval(1500*time.Millisecond), kgo.DisableAutoCommit(), kgo.MaxVersions(kversion.V2_7_0()))
	for round, count := range []int{1, 3, 2} {
		if round > 0 {
			samsa.Post(t, "/reset", Fields{}, nil)
		}
		var records []Fields
		for number := range count {
			records = append(records, Fields{"value": strconv.Itoa(10*round + number)})
		}
		samsa.Post(t, "/topics/orders/records", Fields{"records": records}, nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var received []*kgo.Record
		for len(received) < count && ctx.Err() == nil {
			received = append(received, consumer.PollFetches(ctx).Records()...)
		}
		if len(received) != count {
			t.Fatalf("round %d: received %d of %d records", round, len(received), count)
		}
		for at, record := range received {
			if string(record.Value) != records[at]["value"] {
				t.Fatalf("round %d: record %d is %s", round, at, record.Value)
			}
		}
		if err := consumer.CommitRecords(ctx, received...); err != nil {
			t.Fatal(err)
		}
	}
}
