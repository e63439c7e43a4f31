#!/usr/local/bin/samsa
/**
 * Stands for Kafka's command line tools in the image, under their names. Health checks and scripts that create topics work.
 * For everything else it names the command of Samsa, or Kafka's own tools, which work with Samsa from anywhere.
 */
import { spawnSync } from 'node:child_process';
import { basename } from 'node:path';
import { parseArgs } from 'node:util';

const INSTEAD = {
  'kafka-console-producer': 'samsa produce',
  'kafka-console-consumer': 'samsa consume',
  'kafka-consumer-groups': 'samsa group',
  'kafka-configs': 'samsa config',
  'kafka-acls': 'samsa acl',
  'kafka-storage': 'samsa format',
  'kafka-server-start': 'samsa start',
  cub: 'samsa doctor HOST:PORT',
};
const text = { type: 'string' };
const flag = { type: 'boolean' };
const options = {
  ...{ 'bootstrap-server': text, 'command-config': text, topic: text, partitions: text, 'replication-factor': text },
  ...{
    list: flag,
    create: flag,
    describe: flag,
    delete: flag,
    'if-not-exists': flag,
    'if-exists': flag,
    'exclude-internal': flag,
  },
  config: { type: 'string', multiple: true },
};

const tool = basename(process.argv[1], '.sh');
if (tool in INSTEAD) refuse(`use ${INSTEAD[tool]}`);
let values;
try {
  ({ values } = parseArgs({ options }));
} catch (error) {
  refuse(`${error.message.split('. ')[0]}: see samsa topic --help`);
}
const connection = ['bootstrap-server', 'command-config'].flatMap(given);
if (connection[0] !== '--bootstrap-server') refuse('set --bootstrap-server HOST:PORT');
if (tool === 'kafka-broker-api-versions') {
  const { status, stdout } = samsa(['topic', 'list', '--json'], 'pipe');
  if (status === 0) console.log(`${values['bootstrap-server']} answers (${JSON.parse(stdout).length} topics)`);
  process.exit(status ?? 1);
}
process.exit(topics() ?? 1);

function topics() {
  const { topic } = values;
  if (values.list) {
    const { status, stdout } = samsa(
      ['topic', 'list', '--json', ...(values['exclude-internal'] ? [] : ['--internal'])],
      'pipe',
    );
    if (status === 0) for (const each of JSON.parse(stdout)) console.log(each.topic);
    return status;
  }
  if (values.describe && topic === undefined) return samsa(['topic', 'list', '--internal']).status;
  if (topic === undefined) refuse('set --topic NAME');
  if (values.describe) return samsa(['topic', 'describe', topic]).status;
  if (values.create) {
    const more = ['partitions', 'replication-factor', 'config', 'if-not-exists'].flatMap(given);
    return samsa(['topic', 'create', topic, ...more]).status;
  }
  if (values.delete) return samsa(['topic', 'delete', topic, '--yes', ...given('if-exists')]).status;
  return refuse('set --list, --create, --describe or --delete');
}

/** The option as it was given, for a command of Samsa that has the same one. */
function given(name) {
  const value = values[name];
  if (value === undefined) return [];
  return value === true ? [`--${name}`] : [value].flat().flatMap((each) => [`--${name}`, each]);
}

function samsa(args, stdout = 'inherit') {
  return spawnSync('samsa', [...args, ...connection], { stdio: ['inherit', stdout, 'inherit'], encoding: 'utf8' });
}

function refuse(instead) {
  console.error(`${tool} is not Kafka's own tool in this image: ${instead}. Kafka's tools work with Samsa, too.`);
  process.exit(2);
}
