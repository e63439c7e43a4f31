/** Tests the container image in Podman. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { ownTarget } from '../../../scripts/release/targets.mjs';
import { IMAGE, logOf, podman, stopCleanly, untilHealthy } from '../../harness/containers.mjs';
import { run } from '../../harness/install.ts';
import { until } from '../../harness/wait.ts';
import { checkConsole, kafkajs, scenario } from './support.mjs';

const MAX_IMAGE_BYTES = 200_000_000;
const PORTS = ['--publish', '9092:9092', '--publish', '8082:8082'];
const LOCKED_DOWN = ['--read-only', '--read-only-tmpfs=false', '--cap-drop=ALL', '--security-opt=no-new-privileges'];
const ADDRESS = 'localhost:9092';

async function start(options) {
  await podman('run', '--detach', '--replace', '--name', 'broker', ...options, IMAGE);
  await untilHealthy('broker');
}

export async function imageScenarios(out, isFull) {
  await scenario('image: is small, has a shell, and runs as a non-root user', async () => {
    const [{ Size, Config }] = JSON.parse(await podman('image', 'inspect', IMAGE));
    assert.ok(Size < MAX_IMAGE_BYTES, `${Size} bytes`);
    assert.equal(Config.User, '1000:0');
    assert.equal(await podman('run', '--rm', '--network=none', IMAGE, 'sh', '-c', 'echo $$ $UID'), '1 1000');
    return `${(Size / 1e6).toFixed(0)} MB`;
  });

  const volume = ['--volume', 'data:/var/lib/samsa'];
  await scenario(
    'image: starts without environment variables, serves clients and the console, and stops cleanly',
    async () => {
      await start([...PORTS, ...volume]);
      await kafkajs('produce', ADDRESS, ['first.snappy']);
      await checkConsole('http://localhost:8082/');
      // Health checks and scripts written for other images use these commands.
      await podman('exec', 'broker', 'nc', '-z', 'localhost', '9092');
      await assert.rejects(podman('exec', 'broker', 'nc', '-z', '-w', '1', 'localhost', '9'), { code: 1 });
      const list = ['/opt/kafka/bin/kafka-topics.sh', '--bootstrap-server', ADDRESS, '--list'];
      assert.equal(await podman('exec', 'broker', ...list), 'first.snappy');
      await stopCleanly('broker');
    },
  );

  await scenario(
    'image: a locked-down container can reuse the volume under any UID, even after the broker was killed',
    async () => {
      await start([...PORTS, ...volume, ...LOCKED_DOWN, '--user', '54321']);
      await kafkajs('produce', ADDRESS, ['second.lz4']);
      await podman('kill', 'broker');
      await start([...PORTS, ...volume, ...LOCKED_DOWN, '--user', '1000670000:0']);
      await kafkajs('consume', ADDRESS, ['first.snappy', 'second.lz4']);
      await podman(
        'exec',
        'broker',
        'sh',
        '-c',
        'nc -z localhost 9092 && kafka-topics --bootstrap-server :9092 --list',
      );
      await stopCleanly('broker');
    },
  );

  await scenario(
    'image: a user with any group ID can use a new volume, and gets instructions for accessing an existing volume',
    async () => {
      const user = ['--network=none', '--user', '2345:6789'];
      await start([...user, '--volume', 'new:/bitnami/kafka']);
      assert.match(logOf('broker'), /"directory":"\/bitnami\/kafka\/data"/);
      await stopCleanly('broker');
      await assert.rejects(podman('run', '--rm', ...user, ...volume, IMAGE), { code: 1, stdout: /chown/ });
    },
  );

  await scenario('image: a bind mount that root owns gets the command that fixes it', async () => {
    const directory = join(out, '..', 'of-root');
    mkdirSync(directory, { mode: 0o755 });
    const options = ['--network=none', '--volume', `${directory}:/var/lib/samsa`];
    const { stdout } = await podman('run', '--rm', ...options, IMAGE).catch((failure) => failure);
    const [, chown] = /busybox (chown [\w /-]+)/.exec(stdout) ?? assert.fail(stdout);
    await podman('run', '--rm', '--user=0', ...options, IMAGE, ...chown.split(' '));
    await start(options);
    await stopCleanly('broker');
  });

  await scenario('image: upgrades a volume written by an older version of Apache Kafka', () => upgrade(out));
  if (!isFull) return;

  await scenario('image: the release archive contains the same image', async () => {
    const loaded = await podman('load', '--quiet', '--input', join(out, `samsa-image-${ownTarget()}.tar`));
    assert.match(loaded, /samsa:latest/);
    await start(['--network=none']);
    await stopCleanly('broker');
  });
  await scenario('image: is unhealthy while waiting for its quorum, and can still be stopped', async () => {
    const voters = ['KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093,2@localhost:1', 'KAFKA_NODE_ID=1'];
    const variables = [...voters, 'KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093'].map(
      (each) => `--env=${each}`,
    );
    await podman('run', '--detach', '--replace', '--name', 'broker', '--network=none', ...variables, IMAGE);
    await until('the ports', () => logOf('broker').includes('"listening"'));
    await assert.rejects(podman('healthcheck', 'run', 'broker'), { code: 1 });
    await stopCleanly('broker');
  });
  await scenario('image: runs init scripts as Bitnami does', () => initScripts(out));
}

async function upgrade(out) {
  const golden = join(root, 'test', 'golden', 'data-directory');
  const [oldest] = readdirSync(golden).filter((name) => name.endsWith('.tar.gz'));
  const data = join(out, '..', 'old-volume');
  mkdirSync(data);
  run('tar', ['--extract', '--file', join(golden, oldest), '--directory', data, '--strip-components=1']);
  run('chown', ['--recursive', '1000:1000', data]);
  const keep = ['--env', 'KAFKA_LOG_RETENTION_MS=-1', '--env', 'KAFKA_LOG_CLEANER_ENABLE=false'];
  await start([...PORTS, '--volume', `${data}:/var/lib/kafka/data`, ...keep]);
  // The state that clients observed when Apache Kafka was running on this data directory.
  const { topics } = JSON.parse(readFileSync(join(golden, oldest.replace('.tar.gz', '.json')), 'utf8'));
  const { count } = topics.appendtime.partitions[0].read_committed;
  const offsets = await podman('exec', 'broker', 'samsa', 'consume', 'appendtime', '-e', '-f', '%o\\n');
  assert.equal(offsets.split('\n').length, count);
  await kafkajs('produce', ADDRESS, ['later.zstd']);
  await stopCleanly('broker');
  return oldest;
}

async function initScripts(out) {
  const scripts = join(out, '..', 'scripts');
  mkdirSync(scripts);
  writeFileSync(join(scripts, 'node-id.sh'), 'export KAFKA_NODE_ID=7\n');
  chmodSync(scripts, 0o755);
  const options = ['--network=none', '--volume', `${scripts}:/docker-entrypoint-initdb.d`];
  await start(options);
  assert.match(logOf('broker'), /"nodeId":7/);
  await stopCleanly('broker');
}
