/** Executes the commands of docs/mirroring.md against two brokers. */
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { Command } from 'commander';
import { expect, it } from 'vitest';
import { addClientCommands } from '../../src/cli/commands/commands.ts';
import { startTestBroker } from '../support/test-broker.ts';

const guide = readFileSync(new URL('../../docs/mirroring.md', import.meta.url), 'utf8');
const [start, status, promote, force] = guide.match(/^samsa mirror .*$/gm)!;

async function samsa(port: number, line: string, input = '') {
  let [output, exitCode] = ['', -1];
  const write = (text: string | Uint8Array, done?: () => void) => {
    output += text;
    done?.();
  };
  const signal = () => new AbortController().signal;
  const env = { SAMSA_BOOTSTRAP_SERVER: `127.0.0.1:${port}` };
  const stdin = Readable.from([Buffer.from(input)]);
  const program = new Command().exitOverride();
  addClientCommands(program, {
    environment: () => ({ env, stdin, stdout: { write }, stderr: { write }, signal, printSignal: signal }),
    done: (code) => {
      exitCode = code;
    },
  });
  await program.parseAsync(line.replaceAll("'", '').split(' ').slice(1), { from: 'user' });
  expect(exitCode, `${line}: ${output}`).toBe(0);
  return output;
}

it.each([
  ['moves a topic and its group', promote!],
  ['promotes a mirror whose source is gone', force!],
])('the runbook %s', async (_, promotion) => {
  const [source, { port }] = await Promise.all([startTestBroker(), startTestBroker()]);
  await samsa(source.port, 'samsa produce orders', 'a\nb\n');
  await samsa(source.port, 'samsa topic create other');
  await samsa(source.port, 'samsa group reset readers --to 1 --topic orders');
  await samsa(port, start!.replace('kafka.example.com:9092', `127.0.0.1:${source.port}`));
  if (promotion === force) {
    await expect.poll(() => samsa(port, status!)).toMatch(/^orders +1 +mirroring +0$/m);
    await source.stop();
  }
  expect(await samsa(port, promotion)).toContain('promoted mirror old, making 1 topic writable');
  await samsa(port, 'samsa produce orders', 'c\n');
  expect(await samsa(port, 'samsa consume orders -o earliest -e -f %o%s,')).toBe('0a,1b,2c,');
  if (promotion === promote) expect(await samsa(port, 'samsa consume orders -G readers -c 1')).toContain('b\n');
  expect(await samsa(port, 'samsa mirror status')).toBe('there are no mirrors\n');
});
