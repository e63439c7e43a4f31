/**
 * `node scripts/run.mjs bench/waits/waits.ts [--rounds N] [node|python|java…]`: how long a test waits for clients that
 * have the test broker's client configs. Exits with 1 if a median misses its target.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { outputOf, TYPESCRIPT } from '../../compat-tests/harness/commands.ts';
import { executable, javaProgram, type Program, pythonProgram } from '../support/fixtures.ts';
import { median } from '../support/stats.ts';

const TIMEOUT_MS = 300_000;

/** Each program prints lines such as `wait;Java;reset;41.5`. */
const PROGRAMS: Readonly<Record<string, () => Program>> = {
  node: () => ({ command: [process.execPath, ...TYPESCRIPT, join(import.meta.dirname, 'kafkajs.ts')], env: {} }),
  python: () => pythonProgram(['librdkafka', 'kafka-python', 'aiokafka'], join(import.meta.dirname, 'waits.py')),
  java: () => javaProgram('Waits'),
};

const WAITS: Readonly<Record<string, readonly [label: string, targetMs: number]>> = {
  reset: ['A reset with a connected consumer', 150],
  join: ['A second member joins', 150],
  takeover: ['Takeover after a close', 150],
  commit: ['Waiting for a group that auto-commits', 150],
  streams: ['A reset with Kafka Streams', 500],
  send: ["An earlier producer's first send after a reset", 100],
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '7' } },
});
const names = positionals.length > 0 ? positionals : Object.keys(PROGRAMS);
// The first round is not counted, because it loads and compiles the code of both sides.
const ROUNDS = String(Number(values.rounds) + 1);

const samples: string[][] = [];
for (const name of names) {
  const program = PROGRAMS[name];
  if (program === undefined) throw new Error(`there is no program ${name}: choose from ${Object.keys(PROGRAMS)}`);
  const { command, env } = program();
  const output = await outputOf(command, { env: { ...env, ...executable(), ROUNDS }, timeoutMs: TIMEOUT_MS });
  samples.push(...output.split('\n').flatMap((line) => (line.startsWith('wait;') ? [line.split(';').slice(1)] : [])));
}

console.log('| Wait | Client | Median, ms | Longest, ms | Target, ms |\n| --- | --- | --- | --- | --- |');
for (const [wait, [label, targetMs]] of Object.entries(WAITS)) {
  const ofWait = samples.filter(([, name]) => name === wait);
  for (const [client, rows] of Map.groupBy(ofWait, ([name]) => name)) {
    const times = rows.slice(1).map(([, , ms]) => Number(ms));
    const typical = median(times)!;
    const target = typical < targetMs ? `${targetMs}` : `${targetMs}, missed`;
    console.log(`| ${label} | ${client} | ${typical.toFixed(0)} | ${Math.max(...times).toFixed(0)} | ${target} |`);
    if (typical >= targetMs) process.exitCode = 1;
  }
}
