/** Tests how a share session handles errors, using a broker with scripted responses. */
import { expect, test, vi } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { buildBatch } from '../../protocol/records/builder.ts';
import type { shareAcknowledgeRequest } from '../../protocol/schema/79-share-acknowledge.ts';
import type { Decoded } from '../../protocol/schema/table.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import type { BrokerLink } from '../../src/client/connection/connection-pool.ts';
import { ShareSession } from '../../src/client/share/share-session.ts';
import { seededRandom } from '../../src/common/platform/random.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const partition = { topic: 'jobs', topicId: 'id', partition: 0 };

/**
 * Creates a session that holds locks on offsets 0 to 2.
 * @param errorFor returns the error code for a request, given its acknowledged ranges as `first-last:type`
 */
async function holdingThree(errorFor: (ranges: string[]) => number) {
  const clock = new SimulatedClock();
  const requests: string[] = [];
  const records = buildBatch([0, 1, 2].map(() => ({ timestamp: 0, key: null, value: null })));
  const responseOf = (fields: object) => ({
    errorCode: 0,
    acquisitionLockTimeoutMs: 30_000,
    responses: [{ topicId: 'id', partitions: [{ partitionIndex: 0, errorCode: 0, ...fields }] }],
  });
  const send = async ([{ name }]: [{ name: string }], body: Decoded<typeof shareAcknowledgeRequest>) => {
    if (name === 'MetadataRequest') {
      return { errorCode: 0, clusterId: null, brokers: [{ nodeId: 1, host: 'broker', port: 1 }], topics: [] };
    }
    if (name === 'ShareFetchRequest') {
      return responseOf({ records, acquiredRecords: [{ firstOffset: 0, lastOffset: 2, deliveryCount: 1 }] });
    }
    const ranges = body.topics[0]!.partitions[0]!.acknowledgementBatches.map(
      ({ firstOffset, lastOffset, acknowledgeTypes }) => `${firstOffset}-${lastOffset}:${acknowledgeTypes}`,
    );
    requests.push(`epoch ${body.shareSessionEpoch} ${ranges}`);
    return responseOf({ errorCode: errorFor(ranges) });
  };
  const link = { isClosed: false, versionOf: () => 2, close() {}, send } as unknown as BrokerLink;
  const config = clientConfig(new Map(), () => '');
  const cluster = new Cluster(config, { clock, random: seededRandom(1) }, async () => link);
  const session = new ShareSession({ cluster, nodeId: 1, groupId: 'g', memberId: 'm', onAcknowledgement() {} });
  const { deliveries } = await session.fetch([partition], 3, 0);
  const results = async (promises: Promise<void>[]): Promise<string[]> => {
    const settled = Promise.allSettled(promises);
    while (session.hasAcknowledgements) {
      await Promise.all([session.acknowledge(), clock.advance(0).then(() => clock.advance(100))]);
    }
    return (await settled).map((each) => (each.status === 'fulfilled' ? 'ok' : each.reason.error));
  };
  return { locks: deliveries.map(({ lock }) => lock), requests, results, session, clock };
}

test('one rejected acknowledgement does not fail the others in the same request', async () => {
  const { locks, requests, results } = await holdingThree(([first]) =>
    ['0-2:1', '1-1:1'].includes(first!) ? ErrorCode.INVALID_RECORD_STATE : 0,
  );
  expect(await results(locks.map((lock) => lock.settle('accept')))).toEqual(['ok', 'INVALID_RECORD_STATE', 'ok']);
  expect(requests).toEqual(['epoch 1 0-2:1', 'epoch 2 0-0:1', 'epoch 3 1-1:1', 'epoch 4 2-2:1']);
});

test('acknowledgements are sent in offset order, and retried if they could not be persisted', async () => {
  const errors = [ErrorCode.COORDINATOR_NOT_AVAILABLE];
  const { locks, requests, results } = await holdingThree(() => errors.shift() ?? 0);
  expect(await results([locks[2]!.settle('reject'), locks[0]!.settle('release')])).toEqual(['ok', 'ok']);
  expect(requests).toEqual(['epoch 1 0-0:2,2-2:3', 'epoch 2 0-0:2,2-2:3']);
});

test('a lock stays held after a rejected renewal, and its acknowledgement is sent in the next request', async () => {
  const { locks, requests, results } = await holdingThree(([first]) =>
    first === '0-0:4' ? ErrorCode.INVALID_RECORD_STATE : 0,
  );
  expect(await results([locks[0]!.renew(), locks[0]!.settle('accept')])).toEqual(['INVALID_RECORD_STATE', 'ok']);
  expect(requests).toEqual(['epoch 1 0-0:4', 'epoch 2 0-0:1']);
});

test('all locks are lost when the broker is no longer the leader', async () => {
  const { locks, results, session } = await holdingThree(() => ErrorCode.NOT_LEADER_OR_FOLLOWER);
  await results([locks[0]!.settle('accept')]);
  expect([session.lockCount, locks[2]!.refusal?.message]).toEqual([0, expect.stringContaining('no longer leads')]);
});

test('a lock renewal that is confirmed after the lock has expired does not restore the lock', async () => {
  const { locks, results, clock } = await holdingThree(() => {
    // The process stalls, then reads the response before running its timers.
    vi.spyOn(clock, 'monotonic').mockReturnValue(clock.monotonic() + 31_000);
    return 0;
  });
  expect(await results([locks[0]!.renew()])).toEqual(['INVALID_RECORD_STATE']);
  expect(locks[0]!.refusal?.message).toContain('it expired after 30000 ms');
});
