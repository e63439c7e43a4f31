/** Runs Kafka's tools for the scenarios, and compares each scenario's transcript with the one in `expected/`. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeAll } from 'vitest';
import type { Broker, BrokerOptions } from '../../harness/broker.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { folder } from '../../harness/install.ts';
import { startToolbox, type Toolbox, type ToolTarget } from '../../harness/java/toolbox.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { startToolsBroker } from './brokers.ts';
import { knownDifferences } from './known-differences.ts';
import { missingFacts, withoutMessages } from './wording.ts';

/** Apache Kafka acknowledges a change before its broker applies it, so the suite waits this long after each change. */
const KAFKA_SETTLES_MS = 350;
const READS_ONLY = /describe|--list|get-offsets|api-versions|cluster-id|console-consumer/;

const options = suiteOptions({ kafka: { type: 'boolean' }, record: { type: 'boolean' } });
export const kind = options.kafka || options.record ? 'kafka' : 'samsa';
/** Transcripts show this directory as `<dirs>`. */
export const home = temporaryDirectory('tools');
let toolbox: Toolbox;

export const run: Toolbox['run'] = (...args) => toolbox.run(...args);
export const file: Toolbox['file'] = (...args) => toolbox.file(...args);
export const say: Toolbox['say'] = (lines) => toolbox.say(lines);

/** Starts the tools for the enclosing file. Each of its scenarios fails if its transcript differs. */
export function useTranscripts(): void {
  beforeAll(() => {
    toolbox = startToolbox({ home: join(home, 'files'), names: [[home, '<dirs>']] });
    return toolbox.end;
  });
  afterEach(({ task }) => {
    const transcript = toolbox.takeTranscript();
    if (task.result?.state !== 'fail') compare(task.name, transcript);
  });
}

export function connectTools({ address, controllerAddress }: ToolTarget): void {
  const settles = (line: string) => kind === 'kafka' && !READS_ONLY.test(line) && sleep(KAFKA_SETTLES_MS);
  toolbox.connect({ address, controllerAddress, settles });
}

/** Starts the broker under test, and points the tools at it. */
export async function startOn(logDirs: string[], options?: BrokerOptions): Promise<Broker> {
  const broker = await startToolsBroker({ kind, logDirs, ...options });
  connectTools(broker);
  return broker;
}

function compare(name: string, transcript: string[]): void {
  const path = folder('comparison/tools', `expected/${name.replace(/\W+/g, '-')}.txt`);
  // There is nothing to compare if the scenario only made assertions and recorded no transcript.
  if (transcript.length === 0) return;
  if (options.record === true) {
    writeFileSync(path, `${transcript.join('\n')}\n`);
    return;
  }
  const expected = blocks(readFileSync(path, 'utf8').trimEnd().split('\n'));
  // `startBroker` adds this setting when it collects findings, and Apache Kafka was recorded without it.
  const isAdded = (line: string) =>
    process.env.COMPAT_FINDINGS !== undefined && line.startsWith('  samsa.diagnostics=full ');
  const found = blocks(transcript.filter((line) => !isAdded(line)));
  const wrong: string[] = [];
  for (let at = 0; at < Math.max(expected.length, found.length); at++) {
    const theirs = asKnown(expected[at] ?? []);
    const ours = kind === 'kafka' ? asKnown(found[at] ?? []) : (found[at] ?? []);
    wrong.push(...difference(withoutMessages(ours), withoutMessages(theirs)));
    wrong.push(...missingFacts(ours, theirs).map((fact) => `${theirs[0]}\n  the error does not mention ${fact}`));
  }
  if (wrong.length > 0) assert.fail(`output differs from Apache Kafka:\n${wrong.join('\n')}`);
}

/** Splits a transcript into blocks of one command and its output. */
function blocks(lines: string[]): string[][] {
  const all: string[][] = [];
  for (const line of lines) {
    if (line.startsWith('$ ')) all.push([]);
    all.at(-1)!.push(line);
  }
  return all;
}

/** Adjusts the expected output for Samsa's intentional differences from Kafka. */
function asKnown(block: string[]): string[] {
  const known = knownDifferences.find(({ command }) => command.test(block[0] ?? ''));
  return known === undefined ? block : known.samsa(block);
}

function difference(ours: string[], theirs: string[]): string[] {
  if (ours.join('\n') === theirs.join('\n')) return [];
  const [command = ''] = theirs.length > 0 ? theirs : ours;
  const only = (some: string[], others: string[]) => some.filter((line) => !others.includes(line));
  const lines = [
    ...only(theirs, ours).map((line) => `  expected ${line}`),
    ...only(ours, theirs).map((line) => `  was      ${line}`),
  ];
  return [command, ...(lines.length > 0 ? lines : ['  the same lines in another order'])];
}
