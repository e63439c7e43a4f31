/**
 * Runs each command with Apache Kafka's tool on one broker and with the image's tool on another, and compares their
 * standard output and whether they succeed.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { bundleTools } from '../../../scripts/release/image-root.mjs';
import type { Broker } from '../../harness/broker.ts';
import { type Command, exec } from '../../harness/commands.ts';
import { startToolbox, type Toolbox } from '../../harness/java/toolbox.ts';
import { started } from '../../packaging/support.ts';
import { startToolsBroker } from './brokers.ts';

/** A command, or a command and its input. */
const COMMANDS: (string | [line: string, input: string])[] = [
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
  'kafka-console-consumer --topic lines --from-beginning --max-messages 7',
  'kafka-console-consumer --topic lines --partition 0 --timeout-ms 500',
  'kafka-console-consumer --topic lines --partition 0 --offset 3 --max-messages 2 --formatter-property print.key=true --formatter-property key.separator=- --formatter-property null.literal=nil',
  'kafka-console-consumer --topic lines --partition 0 --offset earliest --max-messages 1 --formatter-property print.timestamp=true --formatter-property print.headers=true',
  'kafka-console-consumer --topic lines --partition 0 --from-beginning --max-messages 1 --formatter-property print.partition=true --formatter-property print.offset=true --formatter-property print.value=false',
  'kafka-console-consumer --topic lines --partition 0 --group club',
  ['kafka-console-producer --topic counts', '12345678'],
  'kafka-console-consumer --topic counts --from-beginning --max-messages 1 --value-deserializer org.apache.kafka.common.serialization.LongDeserializer',
  'kafka-console-consumer --include cou.* --from-beginning --max-messages 1 --isolation-level read_committed',
  'kafka-console-consumer --topic lines --group club --from-beginning --max-messages 2',
  'kafka-console-consumer --topic lines --command-property group.id=club --max-messages 2',
  'kafka-consumer-groups --list',
  'kafka-consumer-groups --describe --group club',
  'kafka-consumer-groups --describe --group club --members',
  'kafka-consumer-groups --describe --group club --state',
  'kafka-consumer-groups --describe --group nobody',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --to-earliest',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --to-latest --dry-run',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --shift-by -1 --execute',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --shift-by 99 --dry-run',
  'kafka-consumer-groups --group club --reset-offsets --topic orders:1 --shift-by 1 --execute',
  'kafka-consumer-groups --group club --reset-offsets --topic orders:1 --to-offset 99 --execute',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --to-datetime 2020-01-01T00:00:00.000 --dry-run',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --to-datetime 2200-01-01T00:00:00.000+02:00 --dry-run',
  'kafka-consumer-groups --group club --reset-offsets --topic lines --by-duration PT1H --dry-run',
  'kafka-consumer-groups --group club --reset-offsets --all-topics --to-latest --dry-run',
  'kafka-consumer-groups --group club --reset-offsets --to-latest --execute',
  'kafka-consumer-groups --group a-new-group-with-a-long-name --reset-offsets --topic lines --to-offset 5 --execute',
  'kafka-consumer-groups --describe --all-groups',
  'kafka-consumer-groups --delete-offsets --group club --topic orders:1,2',
  'kafka-consumer-groups --delete-offsets --group club --topic orders --topic counts',
  'kafka-consumer-groups --delete-offsets --group club --topic orders:9',
  'kafka-consumer-groups --delete-offsets --group club --topic nowhere',
  'kafka-consumer-groups --delete-offsets --group nobody --topic lines',
  'kafka-consumer-groups --delete-offsets --group club',
  'kafka-configs --describe --group club',
  'kafka-configs --describe --group nobody',
  'kafka-configs --describe --group nobody --all',
  'kafka-configs --alter --group readers --add-config consumer.session.timeout.ms=50000,share.auto.offset.reset=earliest',
  'kafka-configs --alter --group readers --add-config consumer.session.timeout.ms=1',
  'kafka-configs --alter --entity-type groups --entity-name readers --delete-config share.auto.offset.reset',
  'kafka-configs --describe --group readers',
  'kafka-configs --describe --group readers --all',
  'kafka-configs --describe --entity-type groups --entity-default',
  'kafka-topics --create --topic tagged --config max.message.bytes=200',
  'kafka-topics --create --topic dozen --partitions 12',
  [
    'kafka-console-producer --topic tagged --reader-property parse.headers=true --command-property acks=1',
    'a:1, b:2:3,\tx\ty\nno headers\n',
  ],
  [
    'kafka-console-producer --topic tagged --reader-property parse.headers=true --reader-property parse.key=true',
    'a:\tk\tv\nb\tk\tv\n',
  ],
  [
    'kafka-console-producer --topic tagged --reader-property parse.headers=true --reader-property headers.delimiter=| --reader-property headers.separator=[;+] --reader-property headers.key.separator=-',
    'a-1;b-2+c-3|v',
  ],
  [
    'kafka-console-producer --topic tagged --sync --command-property acks=all',
    `small\n${'large'.repeat(99)}\nunsent\n`,
  ],
  'kafka-get-offsets --exclude-internal-topics',
  'kafka-get-offsets --topic nowhere',
  'kafka-get-offsets --topic ord.* --partitions 0,2',
  'kafka-get-offsets --topic lines --time -2',
  'kafka-get-offsets --topic lines --time earliest',
  'kafka-get-offsets --topic counts --time max-timestamp',
  'kafka-get-offsets --topic lines --time earliest-local',
  'kafka-get-offsets --topic lines --time latest-tiered',
  'kafka-get-offsets --topic lines --time earliest-pending-upload',
  'kafka-get-offsets --topic lines --time 1000',
  'kafka-get-offsets --topic lines --time 9000000000000',
  'kafka-get-offsets --topic lines --time soon',
  'kafka-get-offsets --topic-partitions lines,orders:1-3,doz.*:-2,dozen:10-,:7',
  'kafka-get-offsets --topic-partitions lines --topic lines',
  'kafka-consumer-groups --delete --group a-new-group-with-a-long-name',
  'kafka-consumer-groups --delete --group nobody',
  'kafka-acls --add --allow-principal User:ANONYMOUS --cluster',
  'kafka-acls --add --allow-principal User:alice --operation Read --operation DescribeConfigs --topic ledger',
  'kafka-acls --add --deny-principal User:mallory --deny-host 10.0.0.7 --operation Write --topic ledger',
  'kafka-acls --add --allow-principal User:alice --producer --idempotent --topic led- --transactional-id pay --resource-pattern-type prefixed',
  'kafka-acls --add --allow-principal User:alice --consumer --topic ledger --group readers',
  'kafka-acls --add --allow-principal User:alice --consumer --topic ledger',
  'kafka-acls --add --topic ledger',
  'kafka-acls --list',
  'kafka-acls --list --topic led-7 --resource-pattern-type match',
  'kafka-acls --list --principal User:mallory',
  'kafka-acls --remove --force --allow-principal User:alice --operation Read --topic ledger',
  'kafka-acls --remove --force --group readers',
  'kafka-topics --delete --topic a.b',
  'kafka-topics --delete --topic a.b',
  'kafka-topics --delete --topic a.b --if-exists',
  'kafka-topics --list --exclude-internal',
];
/** Kafka's tools then show what the commands have changed on each broker. */
const EFFECTS = [
  'kafka-console-consumer --topic lines --partition 0 --offset 0 --max-messages 7 --formatter-property print.key=true',
  'kafka-consumer-groups --describe --group club',
  'kafka-acls --list',
  'kafka-get-offsets --topic lines',
  'kafka-get-offsets --topic tagged',
  'kafka-console-consumer --topic tagged --partition 0 --offset 0 --max-messages 4 --formatter-property print.key=true --formatter-property print.headers=true',
  'kafka-configs --describe --user bob',
  'kafka-configs --describe --client-defaults',
];
/** These run while the group has a member. */
const ON_ACTIVE_GROUP = [
  '--describe',
  '--describe --members',
  '--describe --state',
  '--reset-offsets --topic lines --to-earliest --execute',
  '--delete',
  '--delete-offsets --topic lines --topic counts',
];

const SEARCHED_FOR = /\w+Exception|Deletion of some consumer groups failed|does not exist/;

// The bundle loads its native libraries from the project's node_modules.
const scripts = join(root, '.cache', 'image-tools');
let bundle: string;
let toolbox: Toolbox;
let first: Broker;
let second: Broker;

beforeAll(async () => {
  mkdirSync(scripts, { recursive: true });
  bundle = bundleTools();
  toolbox = startToolbox();
  [first, second] = await Promise.all([startToolsBroker(), startToolsBroker()]);
  return () => Promise.all([toolbox.end(), first.close(), second.close()]);
});

for (const command of COMMANDS) {
  const [line, input] = typeof command === 'string' ? [command] : command;
  test(line, async () => assert.deepEqual(await ours(second, line, input), await kafkas(first, line, input)));
}

describe('effects', () => {
  test.each(EFFECTS)('%s', async (line) => {
    const expected = await kafkas(first, line);
    assert.ok(expected.succeeds && expected.lines.length > 1);
    assert.deepEqual(await kafkas(second, line), expected);
  });
});

describe('an active group', () => {
  beforeAll(async () => {
    const line =
      'kafka-console-consumer --topic lines --group active --from-beginning --command-property enable.auto.commit=false';
    return (await started(commandOf(first, line), /tea/)).stop;
  });
  test.each(ON_ACTIVE_GROUP)('kafka-consumer-groups %s', async (options) => {
    const line = `kafka-consumer-groups --group active ${options}`;
    assert.deepEqual(await ours(first, line), await kafkas(first, line));
  });
});

async function kafkas(broker: Broker, line: string, input = '') {
  toolbox.connect(broker);
  const { code, out } = await toolbox.run(line, { input });
  // For a time after the last record, Kafka wrongly warns that the partition is empty. The image's tool does not.
  return comparable(line, code, out.replace(/\nWarn: Partition .* is empty.*\n/, ''));
}

async function ours(broker: Broker, line: string, input = '') {
  const { code, out } = await exec(commandOf(broker, line), { input });
  return comparable(line, code, out);
}

function commandOf({ address }: Broker, line: string): Command {
  const [tool = '', ...args] = line.split(' ');
  writeFileSync(join(scripts, tool), bundle);
  return [process.execPath, join(scripts, tool), ...args, '--bootstrap-server', address];
}

/** Hides what differs between two brokers. Kafka prints configs, groups and ACLs in the order of a hash table. */
function comparable(line: string, code: number | null, out: string) {
  const text = out
    .replace(/127\.0\.0\.1:\d+/g, '<address>')
    .replace(/(?<=(?:Id|ID)"?: +"?|^1 +\t)[\w-]{22}/gm, '<id>')
    .replace(/\b\d{13}\b/g, '<ms>')
    .replace(/(?<=HighWatermark: +|<id>\t)\d+ */g, '<offset>')
    .replace(/(?<=Configs: ).*/g, (configs) => configs.split(',').sort().join())
    .replace(/console-consumer-\d+/g, '<group>')
    // Of an error or a warning, only the words that scripts match are the same.
    .replace(/^(WARNING: Due to limitations in metric names,).*/m, '$1')
    .replace(/^(The group|Group) '(.*)' does(n't| not) exist.* config.*/m, '<no group $2>')
    .replace(/(Error:|^\* Group '[^']*').*/gm, (error, start) => `${start} ${error.match(SEARCHED_FOR)?.[0] ?? ''}`);
  const isUnordered = /^kafka-(acls|consumer-groups)/.test(line);
  return { succeeds: code === 0, lines: (isUnordered ? sortedParagraphs(text) : text).split('\n') };
}

/** Sorts the paragraphs, and the trimmed lines of each, so that a line stays with its heading. */
function sortedParagraphs(text: string): string {
  const sorted = (paragraph: string) =>
    paragraph
      .split('\n')
      .map((line) => line.trim())
      .sort()
      .join('\n');
  // Kafka prints no empty line after this message.
  return text.replaceAll('already exists.\n', '$&\n').split('\n\n').map(sorted).sort().join('\n\n');
}
