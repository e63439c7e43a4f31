/** Checks that the commands of findings are data, built with `suggest`, and never part of the prose (ADR 0301). */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { parseSync, Visitor } from 'oxc-parser';
import { expect, test } from 'vitest';

const src = join(import.meta.dirname, '../../src');
const paths = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'));

const BUILDS_FINDINGS = /samsa\/advice\.ts|\b(Finding|Detection|Detector)\b|\.finding\(|\bsuggest\(/;
const COMMAND = /(?<![\w./-])samsa [a-z]/;

/** The files that also build errors, log messages or progress lines, with the number of those that name a command. */
const OTHER_MESSAGES: Readonly<Record<string, number>> = {
  'admin/mirror/mirror-status.ts': 1,
  'admin/nodes/replacement.ts': 2,
  'broker/health/data-safety.ts': 1,
  'broker/health/partition-faults.ts': 1,
  'broker/health/stray-logs.ts': 1,
  'broker/health/unusable-configs.ts': 1,
  'broker/peers/transaction-watch.ts': 1,
  'cli/commands/backup.ts': 2,
  'cli/commands/cluster/reassignments.ts': 1,
  'cli/commands/cluster/recover.ts': 3,
  'cli/commands/mirror.ts': 2,
};

/** Returns the strings that name a command, other than the second argument of `suggest`. */
function commandsInProse(source: string): string[] {
  const suggested: { start: number; end: number }[] = [];
  const found: string[] = [];
  const check = (text: unknown, at: number): void => {
    const isSuggested = suggested.some(({ start, end }) => start <= at && at < end);
    if (typeof text === 'string' && COMMAND.test(text) && !isSuggested) found.push(text);
  };

  new Visitor({
    CallExpression({ callee, arguments: [, command] }) {
      if (callee.type === 'Identifier' && callee.name === 'suggest') suggested.push(command!);
    },
    Literal: ({ value, start }) => check(value, start),
    TemplateElement: ({ value, start }) => check(value.raw, start),
  }).visit(parseSync('source.ts', source).program);
  return found;
}

test('the check finds a command in advice or in a description', () => {
  const source = `
    const advice = \`Run samsa cluster, and check /var/lib/samsa data.\`;
    suggest('After samsa doctor', shellCommand\`samsa topic list\`);`;
  expect(commandsInProse(source)).toEqual(['Run samsa cluster, and check /var/lib/samsa data.', 'After samsa doctor']);
});

test('findings name commands only through suggest()', () => {
  for (const path of paths) {
    const name = path.replaceAll(sep, '/');
    const source = readFileSync(join(src, path), 'utf8');
    if (name === 'common/text/advice.ts' || !BUILDS_FINDINGS.test(source)) continue;

    const found = commandsInProse(source);
    expect.soft(found, `${name}:\n${found.join('\n')}\n`).toHaveLength(OTHER_MESSAGES[name] ?? 0);
  }
});

/** A command with an inserted value. More than four words before the value are taken for prose. */
const WITH_VALUE = /(?<!shellCommand`)\bsamsa(?: [a-z-]+){1,4} \$\{([^}]*)\}/g;
/** The inserted values that only the operator or Samsa chooses. */
const TRUSTED_VALUES = ['brokers', 'clusterId', 'id', 'nodeId', 'wanted'];

test('names go into commands only through shellCommand', () => {
  for (const path of paths) {
    const inserted = [...readFileSync(join(src, path), 'utf8').matchAll(WITH_VALUE)];
    const untrusted = inserted.filter(([, value]) => !TRUSTED_VALUES.includes(value!)).map(([command]) => command);
    expect.soft(untrusted, path).toEqual([]);
  }
});
