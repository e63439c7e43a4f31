/**
 * Runs the scripts in `truncation/`. A script has blocks of commands, each followed by `----` and by what its last
 * command prints. `npm test -- test/broker/replication/truncation.test.ts -u` fills in the output, which you must review.
 *
 *   brokers N           opens a partition on N brokers, which are all in sync; broker 1 leads in epoch 1
 *   append VALUE…       the leader appends a batch for each value
 *   isr ID…             the controller changes the ISR
 *   elect ID isr ID…    starts the next epoch with a clean election
 *   elect ID uncleanly  starts the next epoch with an unclean election
 *   corrupt ID VALUE    flips a bit in that record, and reopens the broker's log
 *   logs                draws each log as VALUE:EPOCH
 *   stabilize [ID…]     these followers, or all, fetch until nothing changes; prints the fetches that change something
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Log } from '../../../src/broker/log/log.ts';
import { batch, DIRECTORY, readAll } from '../log/fixture.ts';
import { content, Replicas } from './replicas.ts';

const SCRIPTS = join(import.meta.dirname, 'truncation');
const MAX_ROUNDS = 20;

it.each(readdirSync(SCRIPTS))('a follower truncates as in the script %s', async (name) => {
  const path = join(SCRIPTS, name);
  await expect(await play(readFileSync(path, 'utf8'))).toMatchFileSnapshot(path);
});

/** Returns the script with the actual output of its commands. */
async function play(script: string): Promise<string> {
  const [, count] = /^brokers (\d)$/m.exec(script) ?? assert.fail('a script begins with `brokers N`');
  const replicas = await Replicas.open(Number(count));
  const played: string[] = [];
  for (const block of script.trimEnd().split(/\r?\n\r?\n/)) {
    const [commands = ''] = block.split(/\r?\n----/);
    const lines = commands.split(/\r?\n/);
    const output: string[] = [];
    for (const line of lines) if (!line.startsWith('#')) output.push(...(await run(replicas, line)));
    played.push([...lines, ...(output.length > 0 ? ['----', ...output] : [])].join('\n'));
  }
  return `${played.join('\n\n')}\n`;
}

async function run(replicas: Replicas, line: string): Promise<string[]> {
  const [command, ...words] = line.split(' ');
  const ids = words.map(Number).filter(Number.isInteger);
  switch (command) {
    case 'brokers':
      return [];
    case 'append':
      for (const value of words) await replicas.append(value);
      return [];
    case 'isr':
      replicas.update({ isr: ids });
      return [];
    case 'elect':
      if (words[1] === 'uncleanly') replicas.electUncleanly(ids[0]!);
      else replicas.elect(ids[0]!, { isr: ids.slice(1) });
      await replicas.leader.log.settled();
      return [];
    case 'corrupt':
      await corrupt(replicas, ids[0]!, words[1]!);
      return [];
    case 'logs':
      return drawLogs(replicas);
    case 'stabilize':
      return stabilize(replicas, ids);
    default:
      throw new Error(`unknown command: ${line}`);
  }
}

async function corrupt(replicas: Replicas, id: number, value: string): Promise<void> {
  const { log, fs, reopen } = replicas.disks.get(id)!;
  const [offset] = (await readAll(log)).find(([, each]) => each === value)!;
  await log.abandon();
  const path = `${DIRECTORY}/00000000000000000000.log`;
  const bytes = await fs.readFile(path);
  // All batches have the same size.
  bytes[(offset + 1) * batch([value]).length - 1]! ^= 1;
  await fs.writeFile(path, bytes);
  replicas.get(id).replaceLog(await reopen({ keptWrites: true }));
}

/** Each record from this offset on, as VALUE:EPOCH. */
async function recordsOf(log: Log, from = 0): Promise<string[]> {
  const values = new Map(await readAll(log));
  const offsets = Array.from({ length: log.logEndOffset - from }, (_, at) => from + at);
  return offsets.map((offset) => `${values.get(offset) ?? '?'}:${log.epochForOffset(offset)}`);
}

async function drawLogs({ partitions, registration }: Replicas): Promise<string[]> {
  const length = Math.max(...Array.from(partitions.values(), ({ log }) => log.logEndOffset));
  const offsets = Array.from({ length }, (_, offset) => String(offset).padEnd(4));
  const lines = [`offset    ${offsets.join('')}`.trimEnd()];
  for (const [id, { log }] of partitions) {
    const records = (await recordsOf(log)).join(' ').padEnd(4 * length);
    const role = id === registration.leader ? `, leads in epoch ${registration.leaderEpoch}` : '';
    lines.push(`broker ${id}  ${records}  high watermark ${log.highWatermark}${role}`);
  }
  return lines;
}

/** Afterwards, the followers' logs must be identical to the leader's. */
async function stabilize(replicas: Replicas, named: readonly number[]): Promise<string[]> {
  const { leader, replicas: all } = replicas.registration;
  const followers = named.length > 0 ? named : all.filter((id) => id !== leader);
  const lines: string[] = [];
  for (let round = 0, printed = -1; printed < lines.length; round++) {
    assert(round < MAX_ROUNDS, `the replicas do not stabilize:\n${lines.join('\n')}`);
    printed = lines.length;
    for (const id of followers) lines.push(...(await fetchOnce(replicas, id)));
  }
  // A follower does not copy the leader's damage.
  if (replicas.leader.log.damagedFrom === undefined) {
    for (const id of followers) expect(await content(replicas.get(id))).toEqual(await content(replicas.leader));
  }
  return lines;
}

/** Returns the exchange, or nothing if it has changed neither replica. */
async function fetchOnce(replicas: Replicas, id: number): Promise<string[]> {
  const { follower, log, leaderId } = replicas.get(id);
  const { fetchOffset, lastFetchedEpoch } = follower!.nextFetch;
  const { log: leaderLog } = replicas.leader;
  const { highWatermark: committed } = leaderLog;
  const state = () => [log.logEndOffset, log.highWatermark, leaderLog.highWatermark].join();
  const before = state();
  const { error, divergingEpoch, highWatermark } = await replicas.exchange(id);
  if (error === undefined && state() === before) return [];

  const request = `${id} -> ${leaderId}  fetch from offset ${fetchOffset}, last epoch ${lastFetchedEpoch}`;
  const from = `${id} <- ${leaderId} `;
  if (error !== undefined) throw new Error(`${request} failed`, { cause: error });
  if (divergingEpoch === undefined) {
    const records = await recordsOf(log, fetchOffset);
    const lines = [request, `${from} ${records.join(' ') || 'no records'}, high watermark ${highWatermark}`];
    if (leaderLog.highWatermark === committed) return lines;
    return [...lines, `        broker ${leaderId} advances its high watermark to ${leaderLog.highWatermark}`];
  }

  const { epoch, endOffset, previousLeaderEpoch = -1 } = divergingEpoch;
  const previous = previousLeaderEpoch === -1 ? 'unknown' : previousLeaderEpoch;
  const { kind } = log.salvageFiles.find(({ offset }) => offset === log.logEndOffset)!;
  return [
    request,
    `${from} diverged: epoch ${epoch} ends at offset ${endOffset}; the leader's previous epoch is ${previous}`,
    `        broker ${id} truncates to offset ${log.logEndOffset}, and saves the rest as ${kind}`,
  ];
}
