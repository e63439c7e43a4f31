// Runs transactions with kafka-go's Client, whose Transport takes the connection for each request from a pool.
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
)

// The arguments are ADDRESS TOPIC WORKERS TRANSACTIONS. All workers share one client, and write to partition 0.
func main() {
	client := &kafka.Client{Addr: kafka.TCP(os.Args[1]), Timeout: time.Minute}
	workers, _ := strconv.Atoi(os.Args[3])
	transactions, _ := strconv.Atoi(os.Args[4])

	failures := make([]error, workers)
	var running sync.WaitGroup
	for index := range workers {
		w := worker{client: client, topic: os.Args[2], id: fmt.Sprintf("%s-%d", os.Args[2], index)}
		running.Go(func() { failures[index] = w.run(context.Background(), transactions) })
	}
	running.Wait()

	if err := errors.Join(failures...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// A worker's id is its transactional ID and its group ID.
type worker struct {
	client    *kafka.Client
	topic, id string
	*kafka.ProducerSession
}

// run writes the value ID:N and the offset N in transaction N, and aborts every fifth one, starting with the first.
func (w *worker) run(ctx context.Context, transactions int) error {
	if err := untilReady(func() error { return w.init(ctx) }); err != nil {
		return fmt.Errorf("%s: %w", w.id, err)
	}
	for n := range transactions {
		steps := []func() error{
			func() error { return w.addPartition(ctx) },
			func() error { return w.produce(ctx, n) },
			func() error { return w.addOffsets(ctx) },
			func() error { return w.commitOffset(ctx, n) },
			func() error { return w.end(ctx, n%5 != 0) },
		}
		for index, step := range steps {
			if err := untilReady(step); err != nil {
				return fmt.Errorf("%s, transaction %d, step %d: %w", w.id, n, index, err)
			}
		}
	}
	return nil
}

// untilReady repeats a request while the broker asks for that. It never retries after a closed connection.
func untilReady(request func() error) error {
	for {
		err := request()
		var code kafka.Error
		if !errors.As(err, &code) || !(code.Temporary() || code == kafka.ConcurrentTransactions) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (w *worker) init(ctx context.Context) error {
	// The Transport would ignore the error of its own search for a coordinator that does not exist yet.
	for _, keyType := range []kafka.CoordinatorKeyType{kafka.CoordinatorKeyTypeConsumer, kafka.CoordinatorKeyTypeTransaction} {
		found, err := w.client.FindCoordinator(ctx, &kafka.FindCoordinatorRequest{Key: w.id, KeyType: keyType})
		if err != nil {
			return err
		}
		if found.Error != nil {
			return found.Error
		}
	}

	response, err := w.client.InitProducerID(ctx, &kafka.InitProducerIDRequest{
		TransactionalID: w.id, TransactionTimeoutMs: 600_000, ProducerID: -1, ProducerEpoch: -1,
	})
	if err != nil {
		return err
	}
	w.ProducerSession = response.Producer
	return response.Error
}

func (w *worker) addPartition(ctx context.Context) error {
	response, err := w.client.AddPartitionsToTxn(ctx, &kafka.AddPartitionsToTxnRequest{
		TransactionalID: w.id, ProducerID: w.ProducerID, ProducerEpoch: w.ProducerEpoch,
		Topics: map[string][]kafka.AddPartitionToTxn{w.topic: {{Partition: 0}}},
	})
	if err != nil {
		return err
	}
	return response.Topics[w.topic][0].Error
}

func (w *worker) produce(ctx context.Context, sequence int) error {
	var encoded bytes.Buffer
	record := kafka.Record{Value: kafka.NewBytes(fmt.Appendf(nil, "%s:%d", w.id, sequence))}
	set := protocol.RecordSet{Version: 2, Attributes: protocol.Transactional, Records: kafka.NewRecordReader(record)}
	if _, err := set.WriteTo(&encoded); err != nil {
		return err
	}

	// kafka-go writes no producer ID, epoch or sequence number, so its users patch them into the batch, after its size.
	batch := encoded.Bytes()[4:]
	binary.BigEndian.PutUint64(batch[43:], uint64(w.ProducerID))
	binary.BigEndian.PutUint16(batch[51:], uint16(w.ProducerEpoch))
	binary.BigEndian.PutUint32(batch[53:], uint32(sequence))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))

	response, err := w.client.RawProduce(ctx, &kafka.RawProduceRequest{
		Topic: w.topic, RequiredAcks: kafka.RequireAll, TransactionalID: w.id,
		RawRecords: protocol.RawRecordSet{Reader: &encoded},
	})
	if err != nil {
		return err
	}
	return response.Error
}

func (w *worker) addOffsets(ctx context.Context) error {
	response, err := w.client.AddOffsetsToTxn(ctx, &kafka.AddOffsetsToTxnRequest{
		TransactionalID: w.id, ProducerID: w.ProducerID, ProducerEpoch: w.ProducerEpoch, GroupID: w.id,
	})
	if err != nil {
		return err
	}
	return response.Error
}

func (w *worker) commitOffset(ctx context.Context, offset int) error {
	response, err := w.client.TxnOffsetCommit(ctx, &kafka.TxnOffsetCommitRequest{
		TransactionalID: w.id, ProducerID: w.ProducerID, ProducerEpoch: w.ProducerEpoch, GroupID: w.id, GenerationID: -1,
		Topics: map[string][]kafka.TxnOffsetCommit{w.topic: {{Partition: 0, Offset: int64(offset)}}},
	})
	if err != nil {
		return err
	}
	return response.Topics[w.topic][0].Error
}

func (w *worker) end(ctx context.Context, committed bool) error {
	response, err := w.client.EndTxn(ctx, &kafka.EndTxnRequest{
		TransactionalID: w.id, ProducerID: w.ProducerID, ProducerEpoch: w.ProducerEpoch, Committed: committed,
	})
	if err != nil {
		return err
	}
	return response.Error
}
