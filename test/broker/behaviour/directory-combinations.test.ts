/**
 * Starts a broker with every combination of its own disks, stale copies of them, other nodes' disks and empty disks as
 * its log directories. Whether or not startup succeeds, no record may be deleted and no non-empty partition may be
 * served as empty. All data must be available again once the correct disks are restored.
 */
import { resolve } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { formatDirectories } from '../../../src/broker/metadata/directories/format.ts';
import { metadataVersionLevel } from '../../../src/broker/metadata/releases.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { cli } from '../../cli/commands/support.ts';
import {
  type Disk,
  diskAt,
  machineWith,
  type PartitionContents,
  recordsOn,
  served,
  startOn,
} from '../../support/disks.ts';
import { eventually } from '../../support/eventually.ts';
import { isTried } from '../../support/long.ts';

const PLACES = ['/first', '/second', '/third'] as const;
const PARTITIONS = 4;
/**
 * The distance in bytes between flipped bits. It is coprime to the field sizes, so that the flips hit different
 * positions within fields.
 */
const FLIPPED_EVERY = 67;
const CLUSTER = 'iYoa2hTtRsGZ0XrC9bBtJQ';
const OTHER_CLUSTER = 'AYoa2hTtRsGZ0XrC9bBtJQ';

async function fill(broker: Broker, topic: string, round: number): Promise<void> {
  const client = broker.localClient();
  await client.createTopics([{ name: topic, numPartitions: PARTITIONS }]);
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  await client.produce(
    topic,
    partitions.map((partition) => ({ partition, value: `${topic}-${partition} of round ${round}` })),
  );
}

/** Runs `samsa format --ignore-formatted`. */
function formatAgain(fs: MemoryFileSystem, logDirs: readonly string[]): Promise<string[]> {
  return formatDirectories({
    nodeId: 1,
    clusterId: CLUSTER,
    logDirs,
    metadataLogDir: logDirs[0]!,
    fs,
    ignoreFormatted: true,
    metadataVersion: metadataVersionLevel('4.3')!,
    features: new Map(),
    scram: [],
    quorum: { kind: 'standalone' },
    controllerEndpoint: { name: 'CONTROLLER', host: 'localhost', port: 9093 },
    clock: new SystemClock(),
    random: seededRandom(1),
  });
}

/**
 * Writes to a node's topics in two rounds, each followed by a clean shutdown, and returns copies of its disks after
 * each round.
 */
async function twoRounds(nodeId = '1', clusterId = CLUSTER): Promise<{ older: Disk[]; newer: Disk[] }> {
  const places = PLACES.slice(0, 2);
  const fs = await machineWith(new Map());
  const rounds: Disk[][] = [];
  for (const [round, topics] of [['early'], ['early', 'late']].entries()) {
    const broker = await startOn(fs, { 'log.dirs': places.join(), 'node.id': nodeId }, clusterId);
    for (const topic of topics) await fill(broker, topic, round);
    await broker.stop();
    rounds.push(places.map((place) => diskAt(fs, place)));
  }
  return { older: rounds[0]!, newer: rounds[1]! };
}

const DISKS = ['metadata', 'data', 'old metadata', 'old data', 'other cluster', 'other node', 'empty'] as const;
type DiskName = (typeof DISKS)[number];

describe('starting with different disks as log directories', () => {
  const disks = new Map<DiskName, Disk>();
  let expected: PartitionContents;

  beforeAll(async () => {
    const { older, newer } = await twoRounds();
    const another = await twoRounds('1', OTHER_CLUSTER);
    const node2 = await twoRounds('2');
    const all = [newer[0], newer[1], older[0], older[1], another.newer[0], node2.newer[1], new Map()];
    for (const [index, name] of DISKS.entries()) disks.set(name, all[index]!);
    const broker = await startOn(await machineWith(new Map(newer.map((disk, index) => [PLACES[index]!, disk]))), {
      'log.dirs': PLACES.slice(0, 2).join(),
    });
    expected = await served(broker);
    await broker.stop();
    expect(recordsOn(newer[0]!).size + recordsOn(newer[1]!).size).toBe(3 * PARTITIONS);
  });

  const choices: (readonly DiskName[])[] = DISKS.flatMap((first) => [
    [first],
    ...DISKS.flatMap((second) => [[first, second], ...(second === 'empty' ? [] : [[first, second, 'empty'] as const])]),
  ]);

  const tried = choices.filter((_, index) => isTried(index, 16));
  it.each(tried.map((names) => [names.join(' + '), names] as const))(
    'no records are lost when the log directories are [%s]',
    { tags: 'both' },
    async (_, names) => {
      for (const metadataLogDir of [undefined, ...PLACES.slice(1, names.length)]) await tryOut(names, metadataLogDir);
    },
  );

  it.each<readonly DiskName[]>([
    ['empty', 'data'],
    ['data', 'empty'],
    ['empty', 'metadata', 'data'],
  ])('samsa format does not create a metadata log if a disk already holds data: %s + %s', async (...names) => {
    const places = PLACES.slice(0, names.length);
    const fs = await machineWith(new Map(places.map((place, index) => [place, disks.get(names[index]!)!])));
    const formatted = formatAgain(fs, places);
    await expect(formatted).rejects.toThrow(
      names.includes('metadata') ? 'set metadata.log.dir=/second' : 'holds no metadata log',
    );
    for (const [index, name] of names.entries()) expect(diskAt(fs, places[index]!)).toEqual(disks.get(name));
  });

  it('two metadata logs are rejected with the number of topics that each contains', async () => {
    const fs = await machineWith(
      new Map([
        ['/first', disks.get('metadata')!],
        ['/second', disks.get('old metadata')!],
      ]),
    );
    await expect(formatAgain(fs, PLACES)).rejects.toThrow(
      "/first (2) and /second (1) each hold a metadata log; the number of this node's 2 topics",
    );
  });

  it('a log directory without meta.properties is rejected until samsa format is run, after which its data is served again', async () => {
    const nameless = new Map(disks.get('data')!);
    nameless.delete('meta.properties');
    const places = ['/first', '/second'];
    const fs = await machineWith(
      new Map([
        ['/first', disks.get('metadata')!],
        ['/second', nameless],
      ]),
    );
    await expect(startOn(fs, { 'log.dirs': places.join() })).rejects.toThrow(
      `${resolve('/second')} has logs but no meta.properties`,
    );
    await formatAgain(fs, places);
    const broker = await startOn(fs, { 'log.dirs': places.join() });
    await eventually(async () => expect(await served(broker)).toEqual(expected));
    await broker.stop();
  });

  it('an abandoned directory keeps its records when it is remounted after its partitions were recreated elsewhere', async () => {
    const data = disks.get('data')!;
    const metadata = disks.get('metadata')!;
    const alone = await machineWith(new Map([['/first', metadata]]));
    const broker = await startOn(alone, { 'log.dirs': '/first' });
    await cli(broker.boundListeners[0]!.port, ['cluster', 'accept-loss', '--yes']);
    await eventually(async () => expect([...(await served(broker)).values()]).not.toContain('offline'));
    expect([...(await served(broker)).values()]).toContainEqual(new Set());
    // The topic `early` gets no new records, so its old logs are served again after the remount.
    await fill(broker, 'late', 2);
    await broker.stop();
    const both = await machineWith(
      new Map([
        ['/first', diskAt(alone, '/first')],
        ['/second', data],
      ]),
    );
    const again = await startOn(both, { 'log.dirs': '/first,/second' });
    for (const [partition, values] of await served(again)) {
      if (partition.startsWith('late')) expect(values, partition).toContain(`${partition} of round 2`);
      else expect(values, partition).toEqual(expected.get(partition));
    }
    await again.stop();
    expect(recordsOn(diskAt(both, '/second'))).toEqual(recordsOn(data));
  });

  it('a flipped bit in the metadata never makes a topic silently disappear', { tags: 'both' }, async () => {
    const whole = disks.get('metadata')!;
    const outcomes = new Set<string>();
    for (const [path, bytes] of whole) {
      if (!path.startsWith('__cluster_metadata-0/') && path !== 'meta.properties') continue;
      for (let at = 0; at < bytes.length; at += FLIPPED_EVERY) {
        if (!isTried(at / FLIPPED_EVERY, 40)) continue;
        const damaged = Buffer.from(bytes);
        damaged[at]! ^= 1 << (at % 8);
        const fs = await machineWith(
          new Map([
            ['/first', new Map(whole).set(path, damaged)],
            ['/second', disks.get('data')!],
          ]),
        );
        const broker = await startOn(fs, { 'log.dirs': '/first,/second' }).catch((failure: Error) => failure);
        outcomes.add(broker instanceof Broker ? 'served' : 'refused');
        if (broker instanceof Broker) {
          expect(await served(broker), `${path}, byte ${at}`).toEqual(expected);
          await broker.stop();
        } else {
          expect(broker.message, `${path}, byte ${at}`).toContain(resolve('/first'));
          // The corrupt file is left untouched, so it can still be repaired.
          expect(diskAt(fs, '/first').get(path)).toEqual(damaged);
        }
      }
    }
    expect(outcomes).toEqual(new Set(['served', 'refused']));
  });

  async function tryOut(names: readonly DiskName[], metadataLogDir: string | undefined): Promise<void> {
    const inserted = names.map((name) => disks.get(name)!);
    const places = PLACES.slice(0, names.length);
    const fs = await machineWith(new Map(places.map((place, index) => [place, inserted[index]!])));
    const settings = {
      'log.dirs': places.join(),
      ...(metadataLogDir === undefined ? {} : { 'metadata.log.dir': metadataLogDir }),
    };
    const broker = await startOn(fs, settings).catch((failure: Error) => failure);
    if (broker instanceof Broker) {
      const now = await served(broker);
      await broker.stop();
      for (const [partition, records] of now) expect([partition, records]).not.toEqual([partition, new Set()]);
    } else {
      // The error names the offending directory.
      expect(broker.message).toMatch(/[\\/](first|second|third)/);
    }
    const left = places.map((place) => diskAt(fs, place));
    for (const [index, disk] of left.entries()) {
      expect(recordsOn(disk), places[index]).toEqual(recordsOn(inserted[index]!));
      // All of these topics exist, so a log marked as stray would mean that the broker accepted the wrong metadata.
      expect([...disk.keys()].filter((path) => path.includes('-stray/'))).toEqual([]);
    }

    const back = (['metadata', 'data'] as const).map((name) => left[names.indexOf(name)] ?? disks.get(name)!);
    const right = await machineWith(new Map(back.map((disk, index) => [PLACES[index]!, disk])));
    const restarted = await startOn(right, { 'log.dirs': PLACES.slice(0, 2).join() });
    // A partition that was reported as lost gets a leader once the controller has learned its directory again.
    await eventually(async () => expect(await served(restarted)).toEqual(expected));
    await restarted.stop();
  }
});
