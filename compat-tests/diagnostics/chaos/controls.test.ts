/**
 * The output of reservations.py depends on time, or on the instance. `samsa chaos` does not blame a fault for that, and
 * the line that it prints hides no bug.
 *
 *   --targeted   injects only one fault after the line is added, instead of the default plan
 */
import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, chaosWith, HERE, Project } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

const PAUSE = 'pause:before-produce:1';
const SERVICES = [
  {
    design: 'expiring',
    fault: 'broker-down:mid-batch:1',
    line: /^settle: \d+s$/m,
    bug: { fault: 'kill:after-commit:1', problem: 'lost' },
  },
  {
    design: 'signed',
    fault: PAUSE,
    line: /^ignore: \[value\.by in reservations = worker-\*] .*/m,
    bug: { fault: PAUSE, problem: 'changed' },
  },
];

function projectOf(design: string, version: Version, line = '', env = {}): Project {
  const records = ['tea', 'milk', 'jam'].map((value, index) => ({ key: `order-${index + 1}`, value }));
  const topics = [
    { name: 'orders', records },
    { name: 'reservations', configs: { 'cleanup.policy': 'compact' } },
  ];
  const lines = [
    `command: ${JSON.stringify(['python', folder(HERE, 'reservations.py'), design, version])}`,
    `before: rm -f deadlines.db*; ${sql('CREATE TABLE holds (id PRIMARY KEY, due)')}`,
    `topics: ${JSON.stringify(topics)}`,
    line,
  ];
  return new Project(lines.join('\n'), env);
}

function sql(statement: string): string {
  const rows = `sqlite3.connect('deadlines.db', timeout=60, isolation_level=None).execute('${statement}')`;
  return `python -c "import sqlite3, time; [print(*row, sep='|') for row in ${rows}]"`;
}

function holds(version: Version, seconds: number, state: string, line = ''): Project {
  return projectOf('held', version, `state: ${state}\ntimeout: 20s\n${line}`, { RESERVATION_SECONDS: String(seconds) });
}

// The scenarios spend most of their time waiting.
describe.concurrent('the service', () => {
  for (const { design, fault, line, bug } of SERVICES) {
    test(`${design} gets a line with which it passes, and with which its buggy twin fails`, async () => {
      const { code, error, details } = await projectOf(design, 'fixed').report(chaosWith(fault));
      assert.equal(code, 2, details);
      const [printed] = line.exec(error?.message ?? '') ?? assert.fail(error?.message);

      const [fixed, buggy] = await Promise.all([
        projectOf(design, 'fixed', printed).report(chaosWith(targeted ? fault : undefined)),
        projectOf(design, 'buggy', printed).report(chaosWith(bug.fault)),
      ]);
      assertPasses(fixed);
      assertFails(buggy, bug.problem);
    });
  }

  test('held is not blamed for rows that expire during an outage, and passes if they last longer', async () => {
    const judge = (seconds: number) =>
      holds('fixed', seconds, sql('SELECT id FROM holds')).report(chaosWith('broker-down:mid-batch:1'));
    const [short, long] = await Promise.all([judge(25), judge(3600)]);
    assert.equal(short.code, 2, short.details);
    assert.match(short.error?.message ?? '', /Rows of state seem to expire[^\n]*$/);
    assertPasses(long);
  });

  test('held gets a line for its countdown, which does not hide a row that never expires', async () => {
    const countdown = sql(`SELECT id, coalesce(round(due - ' + str(time.time()) + '), -1) FROM holds`);
    const judge = (version: Version, line?: string) =>
      holds(version, 3600, countdown, line).report(chaosWith('hold-output:before-produce:1'));
    const { error, details } = await judge('fixed');
    const [line] = /^ignore: \[state\.2 = 1000\.\.10000] .*/m.exec(error?.message ?? '') ?? assert.fail(details);

    const [fixed, buggy] = await Promise.all([judge('fixed', line), judge('buggy', line)]);
    assertPasses(fixed);
    assert.equal(buggy.code, 2, buggy.details);
    assert.match(buggy.error?.message ?? '', /Is -1 a correct value of state\.2/);
  });
});
