/** Cases from Kafka's `StripedReplicaPlacerTest`, with the output of its random generator hard-coded. */
import { describe, expect, it } from 'vitest';
import { placeReplicas } from '../../../../src/broker/metadata/control/replica-placement.ts';
import type { BrokerRegistration } from '../../../../src/broker/metadata/image/image.ts';

function broker(id: number, more: Partial<BrokerRegistration> = {}): BrokerRegistration {
  return {
    id,
    epoch: 0,
    incarnationId: '',
    endpoints: [],
    features: [],
    rack: null,
    fenced: false,
    inControlledShutdown: false,
    directories: [`directory-${id}`],
    cordonedDirectories: null,
    ...more,
  };
}

const fenced = true;

function place(brokers: readonly BrokerRegistration[], partitions: number, factor: number, floats: readonly number[]) {
  const rest = [...floats];
  const random = { bytes: (size: number) => Buffer.alloc(size), float: () => rest.shift()! };
  const placed = placeReplicas(brokers, partitions, factor, random);
  expect(rest).toEqual([]);
  return placed;
}

const refusal = (message: RegExp) =>
  expect.objectContaining({ error: 'INVALID_REPLICATION_FACTOR', message: expect.stringMatching(message) });

describe('replicas', () => {
  it('are placed on brokers round-robin', () => {
    const brokers = [broker(0), broker(3), broker(2), broker(1)];
    expect(place(brokers, 4, 3, [0.5, 0])).toEqual([
      [2, 3, 0],
      [3, 0, 1],
      [0, 1, 2],
      [1, 2, 3],
    ]);
  });

  it('are not placed on a fenced broker if possible', () => {
    const brokers = [broker(3), broker(1, { fenced }), broker(0), broker(4), broker(2)];
    expect(place(brokers, 4, 4, [0.5, 0, 0])).toEqual([
      [3, 4, 0, 2],
      [4, 0, 2, 3],
      [0, 2, 3, 4],
      [2, 3, 4, 0],
    ]);
  });

  it('are placed on a fenced broker if necessary, but never as the leader', () => {
    const brokers = [broker(3), broker(1, { fenced }), broker(2)];
    expect(place(brokers, 2, 3, [0.5, 0, 0])).toEqual([
      [3, 2, 1],
      [2, 3, 1],
    ]);
    expect(place([broker(0), broker(1, { fenced })], 3, 1, [0, 0, 0])).toEqual([[0], [0], [0]]);
  });

  it('are placed on racks round-robin', () => {
    const one = { rack: '1' };
    const two = { rack: '2' };
    const three = { rack: '3' };
    const brokers = [
      broker(11, one),
      broker(10, one),
      broker(30, three),
      broker(31, three),
      broker(21, two),
      broker(20, { ...two, fenced }),
    ];
    expect(place(brokers, 3, 4, [0.5, 0, 0, 0.5, 0])).toEqual([
      [11, 21, 31, 10],
      [21, 30, 10, 20],
      [31, 11, 21, 30],
    ]);
  });

  it('are chosen as leaders only if their rack has an unfenced broker', () => {
    const brokers = [
      broker(11, { rack: '1' }),
      broker(10, { rack: '1' }),
      broker(30, { rack: '3', fenced }),
      broker(31, { rack: '3', fenced }),
      broker(20, { rack: '2', fenced }),
      broker(21, { rack: '2', fenced }),
      broker(41, { rack: '4' }),
      broker(40, { rack: '4', fenced }),
    ];
    expect(place(brokers, 3, 4, [0.5, 0.5, 0, 0, 0, 0.75])).toEqual([
      [41, 11, 21, 30],
      [10, 20, 31, 41],
      [41, 21, 30, 11],
    ]);
  });

  it('can be placed only if there are enough brokers and at least one is unfenced', () => {
    expect(() => place([broker(10), broker(11)], 1, 3, [])).toThrow(refusal(/factor 3 .*only 2 /));
    expect(() => place([broker(10, { fenced })], 1, 1, [])).toThrow(refusal(/No running broker/));
  });

  it('are not placed on a broker that is shutting down or whose directories are all cordoned', () => {
    const stopping = broker(2, { inControlledShutdown: true });
    const stopped = broker(3, { inControlledShutdown: true, fenced });
    const cordoned = broker(4, { cordonedDirectories: ['directory-4'] });
    const partlyCordoned = broker(5, { directories: ['a', 'b'], cordonedDirectories: ['a'] });
    expect(place([broker(1), stopping, stopped, cordoned, partlyCordoned], 1, 3, [0, 0, 0])).toEqual([[1, 5, 3]]);
  });
});
