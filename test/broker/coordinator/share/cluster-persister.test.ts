import { expect, it, vi } from 'vitest';
import { codec } from '../../../../protocol/codec.ts';
import { ErrorCode, type ErrorName } from '../../../../protocol/errors.ts';
import { writeShareGroupStateRequest } from '../../../../protocol/schema/85-write-share-group-state.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { Writer } from '../../../../protocol/wire/writer.ts';
import { ClusterPersister } from '../../../../src/broker/coordinator/share/cluster-persister.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { topicId } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { errorOf } from '../support/group-fixture.ts';
import { imageWith } from '../support/share-image.ts';

interface Sent {
  readonly brokerId: number;
  readonly name: string;
  readonly body: Decoded<typeof writeShareGroupStateRequest>;
  response(error?: ErrorName): void;
  /** Responds without any results. */
  ignore(): void;
  fail(): void;
}

const jobs = [1, 1, 1];

/** Fills in the fields that are missing from `value`, and drops fields that are not in the message. */
function asMessage<M extends Message>(message: M, value: object): Decoded<M> {
  const writer = new Writer();
  codec<Message>(message, 0).encode({ ...value }, writer);
  return codec(message, 0).decode(new Reader(writer.toBuffer()));
}

function start(coordinator: number | null = 2) {
  const clock = new SimulatedClock();
  const sent: Sent[] = [];
  let image = imageWith({ jobs });
  const moveTo = (brokerId: number): void => {
    image = imageWith({ jobs, __share_group_state: [brokerId] });
  };
  if (coordinator !== null) moveTo(coordinator);
  const send = <Req extends Message, Res extends Message>(
    brokerId: number,
    api: readonly [Req, Res],
    request: Encodable<Req>,
  ) =>
    new Promise<Decoded<Res>>((resolve, reject) => {
      const body = asMessage(writeShareGroupStateRequest, request);
      const response = (error: ErrorName = 'NONE'): void => {
        const results = body.topics.map(({ topicId, partitions }) => ({
          topicId,
          partitions: partitions.map(({ partition }) => ({ partition, errorCode: ErrorCode[error] })),
        }));
        resolve(asMessage(api[1], { results }));
      };
      const ignore = (): void => resolve(asMessage(api[1], { results: [] }));
      sent.push({
        brokerId,
        name: api[0].name,
        body,
        response,
        ignore,
        fail: () => reject(new Error('connection refused')),
      });
    });
  const createStateTopic = vi.fn(async () => moveTo(3));
  const persister = new ClusterPersister({ clock, send, image: () => image, createStateTopic });
  const key = (partition = 0, groupId = 'g') => ({ groupId, topicId: topicId('jobs'), partition });
  const write = (offset: number, of = key(), leaderEpoch = 0) => {
    const stateBatches = [{ firstOffset: offset, lastOffset: offset, deliveryState: 2, deliveryCount: 1 }];
    return errorOf(
      persister.write(of, { stateEpoch: 1, leaderEpoch, startOffset: offset, deliveryCompleteCount: 1, stateBatches }),
    );
  };
  /** Advances the clock by `ms` and returns the requests that were sent meanwhile. */
  const during = async (ms = 0): Promise<Sent[]> => {
    await settled();
    await clock.advance(ms);
    return sent.splice(0);
  };
  return { persister, key, write, during, moveTo, createStateTopic };
}

it('calls in the same event loop iteration are batched into one request per group', async () => {
  const { key, write, during } = start();
  const results = [write(1, key(0)), write(1, key(1)), write(1, key(0, 'other'))];
  const sent = await during();
  expect(sent.map(({ body }) => [body.groupId, body.topics[0]?.partitions.length])).toEqual([
    ['g', 2],
    ['other', 1],
  ]);
  sent[0]!.response();
  sent[1]!.response('FENCED_LEADER_EPOCH');
  expect(await Promise.all(results)).toEqual(['NONE', 'NONE', 'FENCED_LEADER_EPOCH']);
});

it('calls for a share partition stay ordered across retries, and queued writes with the same epoch are merged', async () => {
  const { persister, key, write, during } = start();
  const results = [write(1), write(3), write(2), write(4, key(), 1), errorOf(persister.delete(key()))];
  const seen: string[] = [];
  for (const error of ['NOT_COORDINATOR', 'NONE', 'NONE', 'NONE', 'NONE'] as const) {
    const [request, ...others] = await during(10);
    expect(others).toEqual([]);
    const { startOffset, stateBatches } = request!.body.topics[0]!.partitions[0]!;
    seen.push(`${request!.name.slice(0, 5)} ${startOffset}: ${stateBatches.map(({ firstOffset }) => firstOffset)}`);
    request!.response(error);
  }
  expect(seen).toEqual(['Write 1: 1', 'Write 1: 1', 'Write 3: 3,2', 'Write 4: 4', 'Delet 0: ']);
  expect(new Set(await Promise.all(results))).toEqual(new Set(['NONE']));
});

it('reads of state summaries do not delay writes, and queued summary reads are combined into one request', async () => {
  const { persister, key, write, during } = start();
  const results = [...Array.from({ length: 1000 }, () => errorOf(persister.readSummary(key()))), write(1)];
  for (const names of [['ReadS', 'Write'], ['ReadS']]) {
    const sent = await during();
    expect(sent.map(({ name }) => name.slice(0, 5))).toEqual(names);
    for (const request of sent) request.response();
  }
  expect(new Set(await Promise.all(results))).toEqual(new Set(['NONE']));
});

it('a call is retried if the share state topic cannot be created', async () => {
  const { write, during, createStateTopic } = start(null);
  createStateTopic.mockRejectedValueOnce(new Error('no controller'));
  const result = write(1);
  const [request] = await during(1000);
  request!.response();
  expect(await result).toBe('NONE');
  expect(createStateTopic).toHaveBeenCalledTimes(2);
});

it('a call fails if the response has no result for its partition', async () => {
  const { key, write, during } = start();
  const result = write(1, key(0, ''));
  const [request] = await during();
  request!.ignore();
  expect(await result).toBe('INVALID_REQUEST');
});

it('a late write for a deleted topic does not create the share state topic', async () => {
  const { key, write, during } = start(null);
  const result = write(1, { ...key(), topicId: topicId('gone') });
  expect([await during(10), await result]).toEqual([[], 'UNKNOWN_TOPIC_OR_PARTITION']);
});

it('a call switches to the new coordinator if the old one does not respond, and a late response from the old one is ignored', async () => {
  const { write, during, moveTo } = start();
  const result = write(1);
  const [toSilent] = await during();
  expect(await during(5000)).toEqual([]);
  moveTo(3);
  const [toNext] = await during(300);
  toSilent!.response();
  await settled();
  toNext!.response('FENCED_STATE_EPOCH');
  expect([toNext!.brokerId, await result]).toEqual([3, 'FENCED_STATE_EPOCH']);
});

it("the first call creates the share state topic, and retries if the coordinator's metadata is not yet up to date", async () => {
  const { write, during } = start(null);
  const result = write(1);
  (await during(10))[0]!.response('UNKNOWN_TOPIC_OR_PARTITION');
  (await during(10))[0]!.response();
  expect(await result).toBe('NONE');
});

it('a call for a nonexistent partition fails and is not retried', async () => {
  const { key, write, during } = start();
  const result = write(1, key(9));
  (await during())[0]!.response('UNKNOWN_TOPIC_OR_PARTITION');
  expect(await result).toBe('UNKNOWN_TOPIC_OR_PARTITION');
});

it('retries stop before the client would time out, and also stop when the broker shuts down', async () => {
  const { persister, write, during, moveTo } = start(-1);
  const withoutLeader = write(1);
  for (let second = 0; second < 30; second++) await during(1000);
  expect(await withoutLeader).toBe('COORDINATOR_NOT_AVAILABLE');
  moveTo(2);
  const unreachable = write(2);
  (await during())[0]!.fail();
  await settled();
  persister.stopRetrying();
  expect(await unreachable).toBe('COORDINATOR_NOT_AVAILABLE');
  expect(await during(1000)).toEqual([]);
});
