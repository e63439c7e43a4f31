/**
 * Runs Apache Kafka's unmodified command line tools and checks their effects: `npm run test:compat -- tools`. Their
 * output is compared line by line with expected/, recorded from the same scenarios against Apache Kafka. Intentional
 * differences are in known-differences.mjs.
 *
 *   --kafka        runs against Apache Kafka instead of Samsa
 *   --record       the same, and writes expected/
 *   --only TEXT    the scenarios whose name contains TEXT
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { quorumSetting } from '../../harness/broker.ts';
import { startToolbox } from '../../harness/java/toolbox.ts';
import { startAskingBrokerOf, startBrokerOf } from './brokers.mjs';
import { knownDifferences } from './known-differences.mjs';
import acls from './scenarios/acls.mjs';
import authentication from './scenarios/authentication.mjs';
import cluster from './scenarios/cluster.mjs';
import configs from './scenarios/configs.mjs';
import groupOptions from './scenarios/group-options.mjs';
import groups from './scenarios/groups.mjs';
import metadataFiles from './scenarios/metadata-files.mjs';
import records from './scenarios/records.mjs';
import shareGroups from './scenarios/share-groups.mjs';
import storage from './scenarios/storage.mjs';
import streamsGroups from './scenarios/streams-groups.mjs';
import tls from './scenarios/tls.mjs';
import topics from './scenarios/topics.mjs';
import transactions from './scenarios/transactions.mjs';

const { values: options } = parseArgs({
  options: { kafka: { type: 'boolean' }, record: { type: 'boolean' }, only: { type: 'string' } },
});
const isKafka = options.kafka === true || options.record === true;
const kind = isKafka ? 'kafka' : 'samsa';

const home = mkdtempSync(join(tmpdir(), 'tools-'));
const tools = startToolbox({ home: join(home, 'files'), names: [[home, '<dirs>']] });
const counts = { passed: 0, failed: 0 };
let broker;
try {
  await runAll(storage, { directory: directoryToFormat, startOn });
  await runAll(tls, { startWith: (keystore) => startOn([join(home, 'tls')], { keystore }), folder: home });
  await runAll(groupOptions, { startWith: (more) => startOn([join(home, 'groups')], { more }) });
  broker = await startOn([join(home, 'a'), join(home, 'b')]);
  const { logDirs } = broker;
  await runAll(
    {
      ...topics,
      ...configs,
      ...records,
      ...acls,
      ...groups,
      ...streamsGroups,
      ...transactions,
      ...cluster,
      ...shareGroups,
    },
    { broker },
  );
  await broker.stop();
  broker = undefined;
  // Skipped with `--only`, because these checks need the metadata written by all other scenarios.
  if (options.only === undefined) await runAll(metadataFiles, { broker: { logDirs } });
  broker = await startAskingBrokerOf(kind, [join(home, 'c')]);
  tools.connect({ ...broker, address: broker.saslAddress });
  await runAll(authentication, { broker });
  await broker.stop();
  broker = undefined;
} finally {
  tools.end();
  await broker?.kill();
  rmSync(home, { recursive: true, force: true });
}
process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;

async function startOn(logDirs, more) {
  const started = await startBrokerOf(kind, logDirs, more);
  tools.connect(started);
  return started;
}

/** Two empty log directories, and a node configuration that uses them. */
function directoryToFormat(name, { hasStaticVoters } = {}) {
  const dirs = ['a', 'b'].map((dir) => join(home, name, dir));
  for (const dir of dirs) mkdirSync(dir, { recursive: true });
  const lines = [
    'process.roles=broker,controller',
    'node.id=1',
    quorumSetting(19093, hasStaticVoters),
    'listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093',
    'advertised.listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093',
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    `log.dirs=${dirs}`,
  ];
  const properties = join(home, name, 'server.properties');
  writeFileSync(properties, `${lines.join('\n')}\n`);
  return { dirs, properties };
}

async function runAll(scenarios, more) {
  for (const [name, work] of Object.entries(scenarios)) {
    if (options.only === undefined || name.includes(options.only)) await scenario(name, work, more);
  }
}

async function scenario(name, work, more) {
  try {
    await work({ ...tools, ...more, isKafka });
    compare(name, tools.takeTranscript());
    counts.passed += 1;
    console.log(`ok ${name}`);
  } catch (error) {
    counts.failed += 1;
    tools.takeTranscript();
    console.log(`not ok ${name}: ${error?.stack ?? error}`);
  }
}

function compare(name, transcript) {
  const path = new URL(`expected/${name.replace(/\W+/g, '-')}.txt`, import.meta.url);
  // There is nothing to compare if the scenario only made assertions and recorded no transcript.
  if (transcript.length === 0) return;
  if (options.record === true) {
    writeFileSync(path, `${transcript.join('\n')}\n`);
    return;
  }
  const expected = blocks(readFileSync(path, 'utf8').trimEnd().split('\n'));
  // `startBroker` adds this setting when it collects findings, and Apache Kafka was recorded without it.
  const isAdded = (line) => process.env.COMPAT_FINDINGS !== undefined && line.startsWith('  samsa.diagnostics=full ');
  const found = blocks(transcript.filter((line) => !isAdded(line)));
  const wrong = [];
  for (let at = 0; at < Math.max(expected.length, found.length); at++) {
    const theirs = asKnown(expected[at] ?? []);
    const ours = isKafka ? asKnown(found[at] ?? []) : (found[at] ?? []);
    if (theirs.join('\n') !== ours.join('\n')) wrong.push(...difference(ours, theirs));
  }
  if (wrong.length > 0) assert.fail(`output differs from Apache Kafka:\n${wrong.join('\n')}`);
}

/** Splits a transcript into blocks of one command and its output. */
function blocks(lines) {
  const all = [];
  for (const line of lines) {
    if (line.startsWith('$ ')) all.push([]);
    all.at(-1).push(line);
  }
  return all;
}

/** Adjusts the expected output for Samsa's intentional differences from Kafka. */
function asKnown(block) {
  const known = knownDifferences.find(({ command }) => command.test(block[0]));
  return known === undefined ? block : known.samsa(block);
}

function difference(ours, theirs) {
  const [command] = theirs.length > 0 ? theirs : ours;
  const only = (some, others) => some.filter((line) => !others.includes(line));
  const lines = [
    ...only(theirs, ours).map((line) => `  expected ${line}`),
    ...only(ours, theirs).map((line) => `  was      ${line}`),
  ];
  return [command, ...(lines.length > 0 ? lines : ['  the same lines in another order'])];
}
