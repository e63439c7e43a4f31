/** The expected counts and messages come from Apache Kafka's `InternalTopicManager`. */
import { expect, it } from 'vitest';
import { configureTopology } from '../../../../../src/broker/coordinator/group/streams/configured-topology.ts';
import {
  checkedTopics,
  checkTopology,
  isSameTopology,
  type Topology,
} from '../../../../../src/broker/coordinator/group/streams/topology.ts';
import { internal, topologyOf } from '../../support/streams-fixture.ts';

function configured(topology: Topology, topics: Readonly<Record<string, number>>) {
  const { problem, missingTopics, subtopologies } = configureTopology(topology, (topic) => topics[topic]);
  return {
    problem: problem?.statusDetail,
    missing: Object.fromEntries(missingTopics.map(({ name, partitions }) => [name, partitions])),
    tasks: Array.from(subtopologies.values(), ({ numTasks }) => numTasks),
  };
}

const JOIN_OF_FIRSTS = [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }];

const joined = (partitions: number) =>
  topologyOf(
    { sourceTopics: ['clicks', 'views'], repartitionSinkTopics: ['by-user'] },
    {
      sourceTopics: ['users'],
      repartitionSourceTopics: [internal('by-user', partitions)],
      stateChangelogTopics: [internal('store')],
      copartitionGroups: JOIN_OF_FIRSTS,
    },
  );

it('a repartition topic gets the partition count of the topic that it is joined with', () => {
  const sources = { clicks: 2, views: 8, users: 3 };
  expect(configured(joined(0), sources).missing).toEqual({ 'by-user': 3, store: 3 });
  expect(configured(joined(0), { ...sources, 'by-user': 3, store: 3 })).toEqual({ missing: {}, tasks: [8, 3] });
  expect(configured(joined(0), { ...sources, store: 4 }).problem).toMatch(/store has 4 partitions.* needs 3/);
  expect(configured(joined(5), sources).problem).toMatch(/by-user is set to 5 partitions.* have 3/);
});

it('a repartition topic that is not part of a join gets the partition count of its largest upstream input, regardless of subtopology order', () => {
  const chain = topologyOf(
    { repartitionSourceTopics: [internal('second')] },
    { repartitionSourceTopics: [internal('first')], repartitionSinkTopics: ['second'] },
    { sourceTopics: ['clicks', 'views'], repartitionSinkTopics: ['first'] },
  );
  expect(configured(chain, { clicks: 2, views: 8 }).missing).toEqual({ first: 8, second: 8 });
});

it('the external topics in a stream join must exist and have the same number of partitions', () => {
  const copartitionGroups = [{ sourceTopics: [0, 1], sourceTopicRegex: [], repartitionSourceTopics: [] }];
  const topology = topologyOf({ sourceTopics: ['b', 'a', 'e', 'd', 'c'], copartitionGroups });
  expect(configured(topology, {}).problem).toMatch(/^create .*: a, b, c and 2 more$/);
  expect(configured(topology, { a: 1, b: 2, c: 1, d: 1, e: 1 }).problem).toMatch(/equal partition counts.* a=1, b=2;/);
});

it('the time to resolve a topology does not grow quadratically with the number of joins and topics', () => {
  const repartitionSourceTopics = Array.from({ length: 300 }, (_, i) => internal(`r${i}`, 1));
  const join = { sourceTopics: [], sourceTopicRegex: [], repartitionSourceTopics: [0] };
  let lookups = 0;
  const topology = topologyOf({ repartitionSourceTopics, copartitionGroups: new Array(300).fill(join) });
  configureTopology(topology, () => void lookups++);
  expect(lookups).toBeLessThan(10 * 300);
});

/** A chain in which each subtopology reads the previous one's output. */
const LONG_CHAIN = topologyOf(
  ...Array.from({ length: 1000 }, (_, i) => ({
    repartitionSourceTopics: [internal(`r${i + 1}`)],
    repartitionSinkTopics: [`r${i}`],
  })),
  { sourceTopics: ['a'], repartitionSinkTopics: ['r1000'] },
);

it.each<[string, Topology]>([
  ['more than 200 of them form a chain', LONG_CHAIN],
  ['depend only on each other', topologyOf({ repartitionSourceTopics: [internal('r')], repartitionSinkTopics: ['r'] })],
  ['never writes to', topologyOf({ repartitionSourceTopics: [internal('r')] })],
  ['subtopology 0 reads no topic', topologyOf({})],
  ['3 partitions for changelog store', topologyOf({ stateChangelogTopics: [internal('store', 3)] })],
  ['Duplicate subtopology ID 0', topologyOf({}, { subtopologyId: '0' })],
  ['references a topic that it does not read', topologyOf({ sourceTopics: ['a'], copartitionGroups: JOIN_OF_FIRSTS })],
  ['uses __consumer_offsets', topologyOf({ sourceTopics: ['__consumer_offsets'] })],
  ['illegal topic names: a b', topologyOf({ repartitionSinkTopics: ['a b'] })],
  ['more than 100000 tasks', topologyOf({ sourceTopics: ['huge'] }, { sourceTopics: ['huge'] })],
  ['more than 20000 subtopologies and topics', topologyOf({ sourceTopics: new Array<string>(20_000).fill('a') })],
])('rejects an invalid topology with an error containing "%s"', (message, topology) => {
  const use = () => {
    checkedTopics(topology);
    checkTopology(topology);
    configured(topology, { a: 1, huge: 60_000 });
  };
  expect(use).toThrow(
    expect.objectContaining({ error: 'STREAMS_INVALID_TOPOLOGY', message: expect.stringContaining(message) }),
  );
});

it('a join of two re-keyed streams is sized by its own repartition topics alone', () => {
  const join = [{ sourceTopics: [], sourceTopicRegex: [], repartitionSourceTopics: [0, 1] }];
  const topology = (left: number, right: number) =>
    topologyOf(
      { sourceTopics: ['a'], repartitionSinkTopics: ['left', 'right', 'two', 'five'] },
      { repartitionSourceTopics: [internal('left', left), internal('right', right)], copartitionGroups: join },
      { repartitionSourceTopics: [internal('two', 2)] },
      { repartitionSourceTopics: [internal('five', 5)] },
    );
  expect(configured(topology(0, 0), { a: 4 }).missing).toEqual({ left: 4, right: 4, two: 2, five: 5 });
  expect(configured(topology(3, 0), { a: 4 }).missing).toMatchObject({ left: 3, right: 3 });
  expect(configured(topology(3, 6), { a: 4 }).problem).toMatch(/have left=3, right=6;/);
});

it('topologies are the same in whichever order they list what is copartitioned', () => {
  const joining = (...groups: number[][]) =>
    topologyOf({
      sourceTopics: ['a', 'b', 'c', 'd'],
      copartitionGroups: groups.map((sourceTopics) => ({
        sourceTopics,
        sourceTopicRegex: [],
        repartitionSourceTopics: [],
      })),
    });
  expect(isSameTopology(joining([0, 1], [2, 3]), joining([3, 2], [1, 0]))).toBe(true);
  expect(isSameTopology(joining([0, 1], [2, 3]), joining([0, 2], [1, 3]))).toBe(false);
});
