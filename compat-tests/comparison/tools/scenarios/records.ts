/**
 * Tests kafka-get-offsets, kafka-delete-records, kafka-reassign-partitions, kafka-leader-election and kafka-log-dirs.
 */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { until } from '../../../harness/wait.ts';
import { file, run } from '../transcripts.ts';

/** The JSON that kafka-log-dirs prints. */
interface LogDirsReport {
  brokers: [{ logDirs: { logDir: string; partitions: { partition: string; isFuture: boolean }[] }[] }];
}

export function recordScenarios(logDirs: string[]): void {
  test('kafka-get-offsets: every --time value', async () => {
    await run('kafka-topics --create --topic timed --partitions 2 --config retention.ms=-1');
    const input = 'old:1\nold:2\nold:3\n';
    const keys = '--reader-property parse.key=true --reader-property key.separator=:';
    await run(`kafka-console-producer --topic timed ${keys}`, { input });
    // Use a separate producer run, so that this record gets a later timestamp than the others.
    await run(`kafka-console-producer --topic timed ${keys}`, { input: 'old:4\n' });
    const offsets = 'kafka-get-offsets --topic timed';
    await run(offsets);
    await run(`${offsets} --time -1`);
    await run(`${offsets} --time latest`);
    await run(`${offsets} --time -2`);
    await run(`${offsets} --time earliest`);
    await run(`${offsets} --time -3`);
    await run(`${offsets} --time max-timestamp`);
    await run(`${offsets} --time -4`);
    await run(`${offsets} --time earliest-local`);
    await run(`${offsets} --time -5`);
    await run(`${offsets} --time latest-tiered`);
    await run(`${offsets} --time -6`);
    await run(`${offsets} --time earliest-pending-upload`);
    await run(`${offsets} --time 0`);
    await run(`${offsets} --time 4102444800000`);
    await run(`${offsets} --time soon`);
    await run(`${offsets} --partitions 1,7`);
    await run('kafka-get-offsets --topic-partitions timed:0-1,timed:1-');
    await run('kafka-get-offsets --topic tim.* --exclude-internal-topics');
    await run('kafka-get-offsets --topic nowhere');
  });

  test('kafka-delete-records', async () => {
    await run('kafka-topics --create --topic shortened');
    const lines = Array.from({ length: 10 }, (_, i) => `line ${i}`);
    await run('kafka-console-producer --topic shortened', { input: `${lines.join('\n')}\n` });
    const upTo = (offset: number) =>
      file('offsets.json', { version: 1, partitions: [{ topic: 'shortened', partition: 0, offset }] });
    await run(`kafka-delete-records --offset-json-file ${upTo(4)}`);
    await run('kafka-get-offsets --topic shortened --time earliest');
    const read = await run(
      'kafka-console-consumer --topic shortened --group reads-shortened --from-beginning --max-messages 6',
    );
    assert.deepEqual(read.out.trim().split('\n'), lines.slice(4));
    await run(`kafka-delete-records --offset-json-file ${upTo(2)}`);
    await run(`kafka-delete-records --offset-json-file ${upTo(11)}`);
    await run(`kafka-delete-records --offset-json-file ${upTo(-1)}`);
    await run('kafka-get-offsets --topic shortened --time earliest');
  });

  test('kafka-reassign-partitions: generate, execute, verify, list, cancel', async () => {
    await run('kafka-topics --create --topic placed --partitions 2');
    const reassign = 'kafka-reassign-partitions';
    const topics = file('topics.json', { version: 1, topics: [{ topic: 'placed' }] });
    const generated = await run(`${reassign} --generate --topics-to-move-json-file ${topics} --broker-list 1`);
    const proposed: { partitions: { replicas: number[] }[] } = JSON.parse(generated.out.trim().split('\n').at(-1)!);
    assert.deepEqual(
      proposed.partitions.map(({ replicas }) => replicas),
      [[1], [1]],
    );
    await run(`${reassign} --generate --topics-to-move-json-file ${topics} --broker-list 1,2`);
    const plan = file('plan.json', { version: 1, partitions: proposed.partitions });
    await run(`${reassign} --execute --reassignment-json-file ${plan} --throttle 1000000`);
    await run('kafka-configs --broker 1 --describe');
    await run('kafka-configs --topic placed --describe');
    await run(`${reassign} --list`);
    await run(`${reassign} --bootstrap-controller {controller} --list`);
    await run(`${reassign} --verify --reassignment-json-file ${plan}`);
    await run('kafka-configs --broker 1 --describe');
    await run('kafka-configs --topic placed --describe');
    await run(`${reassign} --cancel --reassignment-json-file ${plan}`);
    const away = file('away.json', { version: 1, partitions: [{ topic: 'placed', partition: 0, replicas: [1, 2] }] });
    await run(`${reassign} --execute --reassignment-json-file ${away}`);
    const missing = file('missing.json', {
      version: 1,
      partitions: [{ topic: 'placed', partition: 9, replicas: [1] }],
    });
    await run(`${reassign} --execute --reassignment-json-file ${missing}`);
    await run(`${reassign} --verify --reassignment-json-file ${missing}`);
  });

  test('kafka-reassign-partitions: between log directories', async () => {
    await run('kafka-topics --create --topic moved');
    await run('kafka-console-producer --topic moved', { input: 'a\nb\n' });
    const where = async () => {
      const { out } = await run('kafka-log-dirs --describe --topic-list moved', { isPrivate: true });
      const { brokers }: LogDirsReport = JSON.parse(out.trim().split('\n').at(-1)!);
      return brokers[0].logDirs.find(({ partitions }) => partitions.some(({ isFuture }) => !isFuture))!.logDir;
    };
    const from = await where();
    const to = logDirs.find((dir) => dir !== from)!;
    // Mask the directory name, because the broker may place the replica in either of the two log directories.
    const hides = [/<dirs>\/[ab]\b/g];
    const plan = (directory: string) =>
      file(
        'move.json',
        { version: 1, partitions: [{ topic: 'moved', partition: 0, replicas: [1], log_dirs: [directory] }] },
        { hides },
      );
    const reassign = 'kafka-reassign-partitions --reassignment-json-file';
    await run(`${reassign} ${plan(to)} --execute --replica-alter-log-dirs-throttle 100000000`, { hides });
    await until('the partition to be moved', async () => (await where()) === to);
    await run(`${reassign} ${plan(to)} --verify`, { hides });
    await run('kafka-console-consumer --topic moved --group reads-moved --from-beginning --max-messages 2');
    await run(`${reassign} ${plan('/no/such/dir')} --execute --timeout 1000`, { hides });
  });

  test('kafka-log-dirs', async () => {
    await run('kafka-topics --create --topic measured --partitions 2');
    const keys = '--reader-property parse.key=true --reader-property key.separator=:';
    await run(`kafka-console-producer --topic measured ${keys}`, { input: 'key:measured\n' });
    const describe = (of: string) => run(`kafka-log-dirs --describe${of}`, { hides: [[/^\{.*\}$/g, inNoDir]] });
    const { out } = await describe(' --topic-list measured');
    const { brokers }: LogDirsReport = JSON.parse(out.trim().split('\n').at(-1)!);
    assert.deepEqual(brokers[0].logDirs.map(({ logDir }) => logDir).sort(), logDirs);
    await describe(' --topic-list measured,nowhere --broker-list 1');
    await describe(' --topic-list nowhere');
    await describe(' --topic-list measured --broker-list 1,9');
    await run('kafka-topics --delete --topic measured');
    await describe(' --topic-list measured');
  });

  test('kafka-leader-election', async () => {
    await run('kafka-topics --create --topic led --partitions 2');
    const elect = 'kafka-leader-election --election-type';
    await run(`${elect} preferred --topic led --partition 0`);
    await run(`${elect} unclean --topic led --partition 1`);
    await run(`${elect} preferred --topic led --partition 9`);
    await run(`${elect} preferred --topic nowhere --partition 0`);
    const path = file('elections.json', { partitions: [0, 1, 2].map((partition) => ({ topic: 'led', partition })) });
    await run(`${elect} preferred --path-to-json-file ${path}`);
    await run(`${elect} preferred --all-topic-partitions`);
    await run(`${elect} unclean --all-topic-partitions`);
  });
}

/**
 * Removes from the kafka-log-dirs output which directory holds each partition, because neither broker guarantees which
 * directory it picks.
 */
function inNoDir(json: string) {
  const { brokers, ...rest }: LogDirsReport = JSON.parse(json);
  const told = brokers.map(({ logDirs, ...broker }) => {
    const partitions = logDirs.flatMap((dir) => dir.partitions);
    const others = logDirs.map(({ partitions: _, logDir: __, ...dir }) => dir);
    return { ...broker, logDirs: others, partitions: partitions.sort((a, b) => (a.partition < b.partition ? -1 : 1)) };
  });
  return JSON.stringify({ ...rest, brokers: told });
}
