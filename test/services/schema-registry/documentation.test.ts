/** Runs the examples in docs/guides/developing/schemas.md. `…` in a response matches any text. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';

const text = readFileSync(new URL('../../../docs/guides/developing/schemas.md', import.meta.url), 'utf8');
const blocksOf = (kind: string): string[] =>
  [...text.matchAll(new RegExp(`\`\`\`${kind}\n([^\`]|\`(?!\`))*`, 'g'))].map(([block]) =>
    block.slice(kind.length + 4),
  );

test('the commands in docs/guides/developing/schemas.md produce the documented output', async () => {
  const broker = await startBroker({ schemaRegistry: true, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  const run = async (command: string): Promise<string> => {
    const [, port, path, body] = /^curl '?localhost:(\d+)([^ ']+)'?(?: --json '(.*)')?$/.exec(command) ?? [];
    if (port === undefined) {
      const [, stdin = '', args = ''] = /^(?:echo '(.*)' \| )?samsa (.*)$/.exec(command) ?? [];
      const { stdout, stderr } = await cli(broker.port, args.split(' '), { stdin });
      return stdout + stderr;
    }
    const sent = body === undefined ? {} : { method: 'POST', body, headers: { 'content-type': 'application/json' } };
    return (await fetch((port === '8081' ? broker.schemaRegistryUrl : broker.httpUrl) + path, sent)).text();
  };
  const examples = blocksOf('console').flatMap((block) => block.split(/^\$ /m).slice(1));
  expect(examples.length).toBeGreaterThanOrEqual(7);
  for (const example of examples) {
    const [command = '', shown = ''] = example.split('\n');
    const pattern = shown.replace(/[[\]{}().*+?^$|\\]/g, '\\$&').replaceAll('…', '.*');
    expect((await run(command)).trim(), command).toMatch(new RegExp(`^${pattern}$`));
  }
});

test('the example program prints the output shown in its comments', async () => {
  const [program = ''] = blocksOf('js');
  const printed: string[] = [];
  const run = new Function('startBroker', 'console', `return (async () => {${program.replace(/^import .*/, '')}})()`);
  await run(startBroker, { log: (line: string) => printed.push(line) });
  expect(printed).toEqual([...program.matchAll(/\/\/ (.*)/g)].map(([, line]) => line));
  expect(printed).toHaveLength(2);
});
