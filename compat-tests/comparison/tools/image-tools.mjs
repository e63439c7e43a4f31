/**
 * `npm run test:compat -- image-tools`: runs each command with Apache Kafka's tool on one broker and with the image's
 * tool on another, and compares their standard output and whether they succeed.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bundleTools } from '../../../scripts/release/image-root.mjs';
import { cache } from '../../harness/install.ts';
import { startToolbox } from '../../harness/java/toolbox.ts';
import { scenario } from '../../packaging/artefacts/support.mjs';
import { startBrokerOf } from './brokers.mjs';

/** A command, or a command and its input. */
const COMMANDS = [
  'kafka-cluster cluster-id',
  'kafka-broker-api-versions',
  'kafka-metadata-quorum describe --status',
  'kafka-metadata-quorum describe --replication',
  'kafka-topics --list',
  'kafka-topics --create --topic orders --partitions 3 --replication-factor 1 --config retention.ms=9000000',
  'kafka-topics --create --topic orders',
  'kafka-topics --create --topic orders --if-not-exists',
  'kafka-topics --create -topic a.b --replication-factor=1 --config=min.insync.replicas=2',
  'kafka-topics --create --topic wide --replication-factor 2',
  'kafka-topics --create --topic odd --config no.such.config=1',
  'kafka-topics --create --topic lines',
  'kafka-topics --alter --topic orders --partitions 4',
  'kafka-topics --alter --topic orders --partitions 2',
  'kafka-topics --alter --topic nowhere --partitions 2',
  'kafka-topics --alter --topic nowhere --partitions 2 --if-exists',
  'kafka-topics --describe --topic orders',
  'kafka-topics --describe --topic nowhere',
  'kafka-topics --describe --under-replicated-partitions',
  'kafka-topics --describe --unavailable-partitions',
  'kafka-topics --describe --under-min-isr-partitions',
  'kafka-topics --describe --topic lines --at-min-isr-partitions',
  'kafka-topics --list --topic ord.*,lines',
  'kafka-configs --alter --entity-type topics --entity-name orders --add-config cleanup.policy=[compact,delete],segment.ms=60000',
  'kafka-configs --alter --topic orders --delete-config retention.ms',
  'kafka-configs --alter --topic orders --add-config retention.ms=soon',
  'kafka-configs --alter --topic nowhere --add-config retention.ms=1',
  'kafka-configs --describe --topic orders',
  'kafka-configs --describe --entity-type topics --entity-name orders --all',
  'kafka-configs --alter --broker 1 --add-config message.max.bytes=3000000',
  'kafka-configs --alter --entity-type brokers --entity-default --add-config message.max.bytes=2000000',
  'kafka-configs --describe --broker 1',
  'kafka-configs --describe --broker-defaults',
  'kafka-configs --alter --user bob --add-config SCRAM-SHA-256=[password=secret]',
  'kafka-configs --alter --user bob --add-config SCRAM-SHA-512=[iterations=8192,password=secret]',
  'kafka-configs --alter --user bob --delete-config SCRAM-SHA-256',
  'kafka-configs --alter --user bob --add-config producer_byte_rate=1024',
  'kafka-configs --alter --entity-type clients --entity-default --add-config consumer_byte_rate=9000000',
  ['kafka-console-producer --topic lines', 'tea\r\n\ncafé\nlast'],
  ['kafka-console-producer --topic lines --reader-property parse.key=true', 'a\tb\tc\n\tempty key\n'],
  [
    'kafka-console-producer --topic lines --reader-property parse.key=true --reader-property key.separator=::',
    'a::b\nc\nd::e',
  ],
  'kafka-topics --delete --topic a.b',
  'kafka-topics --delete --topic a.b',
  'kafka-topics --delete --topic a.b --if-exists',
  'kafka-topics --list --exclude-internal',
];
/** Kafka's tools then show what the commands have changed on each broker. */
const EFFECTS = [
  'kafka-console-consumer --topic lines --partition 0 --offset 0 --max-messages 7 --formatter-property print.key=true',
  'kafka-get-offsets --topic lines',
  'kafka-configs --describe --user bob',
  'kafka-configs --describe --client-defaults',
];

const home = mkdtempSync(join(tmpdir(), 'image-tools-'));
// The bundle loads its native libraries from the project's node_modules.
const scripts = join(cache, 'image-tools');
mkdirSync(scripts, { recursive: true });
const bundle = bundleTools();
const toolbox = startToolbox({ home });
const brokers = [];
try {
  for (const name of ['a', 'b']) brokers.push(await startBrokerOf('samsa', [join(home, name)]));
  const [first, second] = brokers;
  for (const [line, input] of COMMANDS.map((each) => [each].flat())) {
    await scenario(line, async () => assert.deepEqual(ours(second, line, input), await kafkas(first, line, input)));
  }
  for (const line of EFFECTS) {
    await scenario(line, async () => {
      const expected = await kafkas(first, line);
      assert.ok(expected.succeeds && expected.lines.length > 1);
      assert.deepEqual(await kafkas(second, line), expected);
    });
  }
} finally {
  toolbox.end();
  for (const broker of brokers) await broker.kill();
  rmSync(home, { recursive: true, force: true });
}

async function kafkas(broker, line, input) {
  toolbox.connect(broker);
  const { code, out } = await toolbox.run(line, { input });
  return comparable(code, out);
}

function ours({ address }, line, input = '') {
  const [tool, ...args] = line.split(' ');
  writeFileSync(join(scripts, tool), bundle);
  const command = [join(scripts, tool), ...args, '--bootstrap-server', address];
  const { status, stdout } = spawnSync(process.execPath, command, { input, encoding: 'utf8' });
  return comparable(status, stdout);
}

/** Hides what differs between two brokers. Kafka prints a topic's configs in the order of a hash table. */
function comparable(code, text) {
  const lines = text
    .replace(/127\.0\.0\.1:\d+/g, '<address>')
    .replace(/(?<=(?:Id|ID)"?: +"?|^1 +\t)[\w-]{22}/gm, '<id>')
    .replace(/\b\d{13}\b/g, '<ms>')
    .replace(/(?<=HighWatermark: +|<id>\t)\d+ */g, '<offset>')
    .replace(/(?<=Configs: ).*/g, (configs) => configs.split(',').sort().join())
    .split('\n');
  return { succeeds: code === 0, lines };
}
