/** Tests the container image in Podman. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { ownTarget } from '../../../scripts/release/targets.mjs';
import { type Command, exec, outputOf } from '../../harness/commands.ts';
import {
  IMAGE,
  logOf,
  podman,
  removeContainers,
  stopCleanly,
  untilHealthy,
  useContainers,
} from '../../harness/containers.ts';
import { run } from '../../harness/install.ts';
import { fullTest } from '../../harness/suite.ts';
import { HANG_MS, until } from '../../harness/wait.ts';
import { checkConsole, kafkajs, started } from '../support.ts';

const MAX_IMAGE_BYTES = 200_000_000;
const PORTS = ['--publish', '9092:9092', '--publish', '8082:8082'];
const LOCKED_DOWN = ['--read-only', '--read-only-tmpfs=false', '--cap-drop=ALL', '--security-opt=no-new-privileges'];
const ADDRESS = 'localhost:9092';

const { home, out } = useContainers();

async function start(options: string[]): Promise<void> {
  await podman('run', '--detach', '--replace', '--name', 'broker', ...options, IMAGE);
  await untilHealthy('broker');
}

/** Resolves with the log of a broker that must fail to start. */
async function failedStart(options: string[]): Promise<string> {
  const { code, out, err } = await exec(['podman', 'run', '--rm', ...options, IMAGE], { timeoutMs: HANG_MS });
  assert.equal(code, 1, out + err);
  return out;
}

/** Runs the `chown` command that a log recommends. */
async function followChownAdvice(log: string, options: string[]): Promise<void> {
  const [chown] = /(?<=busybox )chown [\w /-]+/.exec(log) ?? assert.fail(log);
  await podman('run', '--rm', '--user=0', ...options, IMAGE, ...chown.split(' '));
}

test('image: is small, has a shell, and runs as a non-root user', async () => {
  const [{ Size, Config }]: [{ Size: number; Config: { User: string } }] = JSON.parse(
    await podman('image', 'inspect', IMAGE),
  );
  assert.ok(Size < MAX_IMAGE_BYTES, `${Size} bytes`);
  assert.equal(Config.User, '1000:0');
  assert.equal(await podman('run', '--rm', '--network=none', IMAGE, 'sh', '-c', 'echo $$ $UID'), '1 1000');
  console.log(`${(Size / 1e6).toFixed(0)} MB`);
});

const volume = ['--volume', 'data:/var/lib/samsa'];
test('image: starts without environment variables, serves clients and the console, and stops cleanly', async () => {
  await start([...PORTS, ...volume]);
  await kafkajs('produce', ADDRESS, ['first.snappy']);
  await checkConsole('http://localhost:8082/');
  // Health checks and scripts written for other images use these commands.
  await podman('exec', 'broker', 'nc', '-z', 'localhost', '9092');
  assert.equal((await exec(['podman', 'exec', 'broker', 'nc', '-z', '-w', '1', 'localhost', '9'])).code, 1);
  const list = ['/opt/kafka/bin/kafka-topics.sh', '--bootstrap-server', ADDRESS, '--list'];
  assert.equal(await podman('exec', 'broker', ...list), 'first.snappy');
  await stopCleanly('broker');
});

test('image: a locked-down container can reuse the volume under any UID, even after the broker was killed', async () => {
  await start([...PORTS, ...volume, ...LOCKED_DOWN, '--user', '54321']);
  await kafkajs('produce', ADDRESS, ['second.lz4']);
  await podman('kill', 'broker');
  await start([...PORTS, ...volume, ...LOCKED_DOWN, '--user', '1000670000:0']);
  await kafkajs('consume', ADDRESS, ['first.snappy', 'second.lz4']);
  await podman('exec', 'broker', 'sh', '-c', 'nc -z localhost 9092 && kafka-topics --bootstrap-server :9092 --list');
  await stopCleanly('broker');
});

test('image: a user with any group ID can use a new volume, and gets instructions for accessing an existing volume', async () => {
  const user = ['--network=none', '--user', '2345:6789'];
  await start([...user, '--volume', 'new:/bitnami/kafka']);
  assert.match(logOf('broker'), /"directory":"\/bitnami\/kafka\/data"/);
  await stopCleanly('broker');
  assert.match(await failedStart([...user, ...volume]), /chown/);
});

test('image: a bind mount that root owns gets the command that fixes it', async () => {
  const directory = join(home, 'of-root');
  mkdirSync(directory, { mode: 0o755 });
  const options = ['--network=none', '--volume', `${directory}:/var/lib/samsa`];
  await followChownAdvice(await failedStart(options), options);
  await start(options);
  await stopCleanly('broker');
});

test('image: upgrades a volume written by an older version of Apache Kafka', async () => {
  const golden = join(root, 'test', 'golden', 'data-directory');
  const oldest = readdirSync(golden).find((name) => name.endsWith('.tar.gz'))!;
  const data = join(home, 'old-volume');
  mkdirSync(data);
  run('tar', ['--extract', '--file', join(golden, oldest), '--directory', data, '--strip-components=1']);
  run('chown', ['--recursive', '1000:1000', data]);
  const keep = ['--env', 'KAFKA_LOG_RETENTION_MS=-1', '--env', 'KAFKA_LOG_CLEANER_ENABLE=false'];
  await start([...PORTS, '--volume', `${data}:/var/lib/kafka/data`, ...keep]);
  // The state that clients observed when Apache Kafka was running on this data directory.
  const { topics }: { topics: { appendtime: { partitions: [{ read_committed: { count: number } }] } } } = JSON.parse(
    readFileSync(join(golden, oldest.replace('.tar.gz', '.json')), 'utf8'),
  );
  const { count } = topics.appendtime.partitions[0].read_committed;
  const offsets = await podman('exec', 'broker', 'samsa', 'consume', 'appendtime', '-e', '-f', '%o\\n');
  assert.equal(offsets.split('\n').length, count);
  await kafkajs('produce', ADDRESS, ['later.zstd']);
  await stopCleanly('broker');
});

test("image: runs Apache Kafka's quick start, and resets a group", async () => {
  const script = `cd /opt/kafka
    bin/kafka-storage.sh format --standalone -t "$(bin/kafka-storage.sh random-uuid)" -c config/server.properties
    exec bin/kafka-server-start.sh config/server.properties`;
  await podman('run', '--detach', '--replace', '--name', 'broker', '--network=none', IMAGE, 'bash', '-ec', script);
  await untilHealthy('broker');
  const command = (line: string): Command => [
    'podman',
    'exec',
    '--interactive',
    'broker',
    'sh',
    '-c',
    `echo $$ > /tmp/pid; exec /opt/kafka/bin/${line} --topic quickstart-events --bootstrap-server ${ADDRESS}`,
  ];
  const tool = (line: string, input?: string) => outputOf(command(line), { input });
  const first = 'This is my first event\n';
  const second = 'This is my second event\n';
  assert.equal(await tool('kafka-topics.sh --create'), 'Created topic quickstart-events.\n');
  assert.match(await tool('kafka-topics.sh --describe'), /PartitionCount: 1\tReplicationFactor: 1/);
  await tool('kafka-console-producer.sh', first + second);
  const consumer = await started(command('kafka-console-consumer.sh --from-beginning'), /second event\n/);
  await podman('exec', 'broker', 'sh', '-c', 'kill -INT $(cat /tmp/pid)');
  await until('the consumer to end', () => consumer.log().includes('messages'));
  assert.equal(consumer.log(), `${first}${second}Processed a total of 2 messages\n`);

  assert.equal(await tool('kafka-console-consumer.sh --group app --from-beginning --max-messages 2'), first + second);
  await tool('kafka-consumer-groups.sh --group app --reset-offsets --shift-by -1 --execute');
  assert.equal(await tool('kafka-console-consumer.sh --group app --max-messages 1'), second);
  await stopCleanly('broker');
});

test('image: starts with the commands of Testcontainers for Rust', async () => {
  const script = '/opt/kafka/testcontainers_start.sh';
  const wait = `until [ -s ${script} ]; do sleep 0.1; done; chmod 755 ${script} && ${script}`;
  await podman('run', '--detach', '--replace', '--name', 'broker', ...PORTS, '--entrypoint=bash', IMAGE, '-c', wait);
  await podman('exec', 'broker', 'sh', '-c', `echo '#!/usr/bin/env bash\n/etc/kafka/docker/run' > ${script}`);
  await until("Kafka's log message", () => logOf('broker').includes('Kafka Server started'));
  await kafkajs('produce', ADDRESS, ['rust.none']);
  await removeContainers();
});

describe('image: a volume that Bitnami has used', () => {
  /** In Bitnami's image, the group may write to the data directory, but not to what user 1001 creates in it. */
  const asBitnami = (options: string[], script: string) =>
    podman(
      'run',
      '--rm',
      '--user=1001',
      ...options,
      IMAGE,
      'sh',
      '-ec',
      `cd /bitnami/kafka/data; ${script}; chmod -R go-w * .lock`,
    );

  test.each(['user', 'chown'])('works after the first advice: %s', async (advice) => {
    const options = [...PORTS, '--volume', `bitnami-${advice}:/bitnami`];
    const produce = (input: string) =>
      outputOf(['podman', 'exec', '-i', 'broker', 'samsa', 'produce', 'orders'], { input });
    await start([...options, '--user=1001']);
    await produce('before\n');
    await stopCleanly('broker');
    await asBitnami(options, 'touch .lock');

    const log = await failedStart(options);
    assert.match(log, /set user: \\"1001\\"/);
    if (advice === 'chown') await followChownAdvice(log, options);
    await start(advice === 'user' ? [...options, '--user=1001'] : options);
    await produce('after\n');
    assert.equal(await podman('exec', 'broker', 'samsa', 'consume', 'orders', '-e'), 'before\nafter');
    await stopCleanly('broker');
  });

  test('with ZooKeeper can be removed, as the first start says', async () => {
    const options = ['--network=none', '--volume', 'zookeeper-era:/bitnami'];
    await asBitnami(options, 'touch .lock; printf "version=0\\nbroker.id=1001\\n" > meta.properties');
    for (const user of [[], ['--user=1001']]) {
      assert.match(await failedStart([...options, ...user]), /ZooKeeper.*docker volume rm/);
    }
    await podman('volume', 'rm', 'zookeeper-era');
    await start(options);
    await stopCleanly('broker');
  });
});

test('image: warns if the log directory is outside the volume, and its advice keeps the data', async () => {
  const elsewhere = '--env=KAFKA_LOG_DIRS=/tmp/kraft-combined-logs';
  await start(['--network=none', elsewhere]);
  assert.doesNotMatch(logOf('broker'), /not persist/);
  const options = ['--network=none', '--volume', 'unused:/var/lib/kafka/data'];
  await start([...options, elsewhere]);
  const [, advice] = /will not persist.* Set (\S+)"/.exec(logOf('broker')) ?? assert.fail(logOf('broker'));
  await start([...options, `--env=${advice}`]);
  await podman('exec', 'broker', 'samsa', 'topic', 'create', 'kept');
  await start([...options, `--env=${advice}`]);
  assert.match(await podman('exec', 'broker', 'samsa', 'topic', 'list'), /kept/);
  assert.doesNotMatch(logOf('broker'), /not persist/);
  await stopCleanly('broker');
});

fullTest('image: the release archive contains the same image', async () => {
  const loaded = await podman('load', '--quiet', '--input', join(out, `samsa-image-${ownTarget()}.tar`));
  assert.match(loaded, /samsa:latest/);
  await start(['--network=none']);
  await stopCleanly('broker');
});

fullTest('image: is unhealthy while waiting for its quorum, and can still be stopped', async () => {
  const voters = ['KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093,2@localhost:1', 'KAFKA_NODE_ID=1'];
  const variables = [...voters, 'KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093'].map((each) => `--env=${each}`);
  await podman('run', '--detach', '--replace', '--name', 'broker', '--network=none', ...variables, IMAGE);
  await until('the ports', () => logOf('broker').includes('"listening"'));
  assert.equal((await exec(['podman', 'healthcheck', 'run', 'broker'])).code, 1);
  await stopCleanly('broker');
});

fullTest('image: runs init scripts as Bitnami does', async () => {
  const scripts = join(home, 'scripts');
  mkdirSync(scripts);
  writeFileSync(join(scripts, 'node-id.sh'), 'export KAFKA_NODE_ID=7\n');
  chmodSync(scripts, 0o755);
  const options = ['--network=none', '--volume', `${scripts}:/docker-entrypoint-initdb.d`];
  await start(options);
  assert.match(logOf('broker'), /"nodeId":7/);
  await stopCleanly('broker');
});
