/**
 * Attacks every Kafka API and HTTP route on loopback with long values, huge
 * arrays and inputs that expand when processed. Each attack runs once as a user without ACLs and once as a user with
 * all permissions. README.md describes the attacks and the limits. Requires Linux, for /proc.
 * The options are in options.ts.
 */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { afterAll, test } from 'vitest';
import { featureRows } from './feature-rows.ts';
import { httpRows } from './http-rows.ts';
import { kafkaRows } from './kafka-rows.ts';
import { growthLimitMib, isSelected, options, waitLimitMs } from './options.ts';
import type { Code, Row } from './row.ts';
import { startTarget, type Target, users } from './target.ts';

/** This is the same memory limit that the fuzzers use; see test/README.md. */
const memoryLimitMib = 1024;
/**
 * The broker is restarted when its memory usage exceeds this value, so that earlier tests do not inflate the peak
 * measured for later ones.
 */
const restartMib = 400;
/** These requests can delete the privileged user's ACLs or throttle it, so the broker is restarted after them. */
const changesRights = /^(DeleteAcls|AlterClientQuotas|DELETE .*\/acls|PATCH \/quotas)$/;

const rows = [...kafkaRows(), ...(await httpRows()), ...featureRows()];
const table = [
  '| API or route | attacks | no ACLs: wait (CPU), ms | MiB | responses | all rights: wait (CPU), ms | MiB | responses |',
  '| --- | --: | --: | --: | --- | --: | --: | --- |',
];
let shared: Target | undefined;

async function discardTarget(): Promise<void> {
  const target = shared;
  shared = undefined;
  await target?.stop();
}

afterAll(() => {
  if (options.table !== undefined) writeFileSync(options.table, `${table.join('\n')}\n`);
  return discardTarget();
});

for (const row of rows.filter(({ name }) => isSelected(name))) {
  test(row.name, async () => {
    if (row.expected !== undefined) await discardTarget();
    shared ??= await startTarget();
    const { count, results, faults, isBroken } = await run(row, shared);
    const cells = results.map(({ waitMs, cpuMs, peakMib, codes }) =>
      [`${Math.round(waitMs)} (${Math.round(cpuMs)})`, Math.round(peakMib), [...codes].sort().join(', ')].join(' | '),
    );
    table.push(`| \`${row.name}\` | ${count} | ${cells.join(' | ')} |`);
    console.log(table.at(-1));
    if (isBroken || changesRights.test(row.name) || shared.residentMib() > restartMib) await discardTarget();
    assert.deepEqual(faults, []);
  });
}

async function run(row: Row, target: Target) {
  const results = users.map(() => ({ waitMs: 0, cpuMs: 0, peakMib: 0, codes: new Set<Code>() }));
  const faults = [];
  let count = 0;
  try {
    await target.measure();
    const limitMib = row.expected === undefined ? memoryLimitMib : target.residentMib() + growthLimitMib;
    for await (const attack of row.attacks(target)) {
      if (!attack.name.includes(options.attack)) continue;
      count += 1;
      for (const [index, user] of users.entries()) {
        const startMs = performance.now();
        const codes = new Set(
          await attack.send(user).catch((cause) => Promise.reject(new Error(`${attack.name}: ${cause.message}`))),
        );
        const { waitMs, cpuMs, peakMib, error } = await target.measure();
        const report = `${attack.name}, as ${user}: waited ${Math.round(waitMs)} ms (CPU ${Math.round(cpuMs)} ms), ${Math.round(peakMib)} MiB, ${[...codes]}`;
        if (options.verbose) console.log(`${report}, in ${Math.round(performance.now() - startMs)} ms`);
        if (error !== undefined) throw new Error(`${report}: ${error}`);
        if (!(waitMs < waitLimitMs && peakMib <= limitMib)) faults.push(report);
        if (row.expected !== undefined && user === users[1] && !codes.has(row.expected)) {
          faults.push(`${report}: expected ${row.expected}`);
        }
        const result = results[index]!;
        if (waitMs > result.waitMs) Object.assign(result, { waitMs, cpuMs });
        result.peakMib = Math.max(result.peakMib, peakMib);
        for (const code of codes) result.codes.add(code);
      }
    }
  } catch (error) {
    return { count, results, faults: [...faults, String(error)], isBroken: true };
  }
  // An unfinished request would affect later tests, so the broker must be restarted.
  return { count, results, faults, isBroken: results.some(({ codes }) => codes.has('waits')) };
}
