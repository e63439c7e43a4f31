/**
 * `npm run test:compat -- hostile-input`: attacks every Kafka API and HTTP route on loopback with long values, huge
 * arrays and inputs that expand when processed. Each attack runs once as a user without ACLs and once as a user with
 * all permissions. README.md describes the attacks and the limits. Requires Linux, for /proc.
 * Positional arguments select APIs and routes by name. `--attack TEXT` selects attacks by name, `--table FILE` writes
 * the results as a Markdown table, and `--verbose` prints each attack.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { importBundled } from '../../harness/bundle.mjs';

/** The threat model rules out stalls of several seconds, but not delays of a second or two (docs/security.md). */
const waitLimitMs = 2000;
/** This is the same memory limit that the fuzzers use; see test/README.md. */
const memoryLimitMib = 1024;
/** How much one attack on a feature may add to the memory of a new broker: 500 MB. */
const growthLimitMib = 476;
/**
 * The broker is restarted when its memory usage exceeds this value, so that earlier tests do not inflate the peak
 * measured for later ones.
 */
const restartMib = 400;
/** These requests can delete the privileged user's ACLs or throttle it, so the broker is restarted after them. */
const changesRights = /^(DeleteAcls|AlterClientQuotas|DELETE .*\/acls|PATCH \/quotas)$/;

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  options: { attack: { type: 'string', default: '' }, table: { type: 'string' }, verbose: { type: 'boolean' } },
});
// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { startTarget, users } = await import('./target.mjs');
const { kafkaRows } = await import('./kafka-rows.mjs');
const { httpRows } = await import('./http-rows.mjs');
const { featureRows } = await import('./feature-rows.mjs');
const corpus = await importBundled('compat-tests/load/hostile-input/corpus.ts', 'hostile-input');

const all = [...kafkaRows(corpus), ...(await httpRows(corpus)), ...featureRows(corpus)];
const rows = all.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));
if (rows.length === 0) throw new Error(`no API or route contains ${words.join(' or ')}`);
const table = [
  '| API or route | attacks | no ACLs: wait (CPU), ms | MiB | responses | all rights: wait (CPU), ms | MiB | responses |',
  '| --- | --: | --: | --: | --- | --: | --: | --- |',
];
let failed = 0;
let target;
try {
  for (const row of rows) {
    const startMs = performance.now();
    if (row.expected !== undefined) {
      await target?.stop();
      target = undefined;
    }
    target ??= await startTarget();
    const { count, results, faults, isBroken } = await run(row);
    const cells = results.map(({ waitMs, cpuMs, peakMib, codes }) =>
      [`${Math.round(waitMs)} (${Math.round(cpuMs)})`, Math.round(peakMib), [...codes].sort().join(', ')].join(' | '),
    );
    table.push(`| \`${row.name}\` | ${count} | ${cells.join(' | ')} |`);
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    console.log(
      `${faults.length === 0 ? 'ok' : 'not ok'} ${row.name}: ${count} attacks in ${seconds} s | ${cells.join(' | ')}`,
    );
    for (const fault of faults) console.log(`#   ${fault}`);
    if (faults.length > 0) failed += 1;
    if (isBroken || changesRights.test(row.name) || target.residentMib() > restartMib) {
      await target.stop();
      target = undefined;
    }
  }
} finally {
  await target?.stop();
}
if (options.table !== undefined) writeFileSync(options.table, `${table.join('\n')}\n`);
console.log(`# ${failed} of ${rows.length} rows failed`);
process.exitCode = failed === 0 ? 0 : 1;

async function run(row) {
  const results = users.map(() => ({ waitMs: 0, cpuMs: 0, peakMib: 0, codes: new Set() }));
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
        if (options.verbose) console.log(`# ${report}, in ${Math.round(performance.now() - startMs)} ms`);
        if (error !== undefined) throw new Error(`${report}: ${error}`);
        if (!(waitMs < waitLimitMs && peakMib <= limitMib)) faults.push(report);
        if (row.expected !== undefined && user === users[1] && !codes.has(row.expected)) {
          faults.push(`${report}: expected ${row.expected}`);
        }
        const result = results[index];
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
