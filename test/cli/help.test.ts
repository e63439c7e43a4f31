import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { subcommandsIn } from '../../scripts/site/subcommands.mjs';
import { createProgram, withDefaultCommand } from '../../src/cli/program.ts';

const withDescendants = (command: Command): Command[] => [command, ...command.commands.flatMap(withDescendants)];
const pathOf = (command: Command): string =>
  command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;

function helpOf(command: Command): string {
  let text = '';
  command.configureOutput({ writeOut: (part) => (text += part), getOutHelpWidth: () => 80 }).outputHelp();
  return text;
}

/** Parses the first `samsa` command of a shell line without running it. Resolves to the command that it selects. */
async function selectedBy(line: string): Promise<string> {
  const words = (line.match(/'[^']*'|"[^"]*"|\S+/g) ?? []).map((word) => word.replace(/^(['"])(.*)\1$/, '$2'));
  const rest = words.slice(words.indexOf('samsa') + 1);
  const end = rest.findIndex((word) => ['|', '<', '>', '#'].includes(word));
  const args = withDefaultCommand(end < 0 ? rest : rest.slice(0, end));
  const program = await createProgram(args);
  let selected = '';
  for (const command of withDescendants(program).filter(({ commands }) => commands.length === 0)) {
    command.action(() => {
      selected = pathOf(command);
    });
  }
  await program.parseAsync(args, { from: 'user' });
  return selected;
}

const program = await createProgram(['--help']);
const commands = withDescendants(program).map((command) => [pathOf(command), command] as const);

test.each(commands)('the help for %s has examples that are valid and invoke that command', async (path, command) => {
  const examples = helpOf(command).split('\nExamples:\n')[1]?.trim().split('\n') ?? [];
  expect(examples).not.toEqual([]);
  for (const line of examples) expect(`${await selectedBy(line)} `, line).toMatch(new RegExp(`^${path} `));
});

test("the website's CLI reference lists exactly the subcommands that appear in each help text", () => {
  for (const [path, command] of commands) {
    const names = command.commands.map((each) => each.name());
    expect(subcommandsIn(helpOf(command)).sort(), path).toEqual(names.sort());
  }
});

test('the help lists every command under a heading, with the everyday commands first', () => {
  const help = helpOf(program);
  expect(help).not.toContain('\nCommands:');
  expect(subcommandsIn(help).slice(0, 4)).toEqual(['start', 'topic', 'produce', 'consume']);
});

test('the experimental commands and the low-level tools come last', () => {
  const last = ['chaos', 'queue', 'cancel', 'backup', 'restore', 'mirror', 'info', 'format', 'wire'];
  expect(subcommandsIn(helpOf(program)).slice(-last.length)).toEqual(last);
});

test('samsa produce --help lists the CSV options under their own heading', () => {
  const produce = program.commands.find((each) => each.name() === 'produce')!;
  const [, section = ''] = /^CSV options:\n(.*?)\n\n/ms.exec(helpOf(produce)) ?? [];
  expect(section.match(/(?<=^ {2})--\S+/gm)).toEqual(['--csv', '--header-line', '--null-text']);
});

test('samsa start --help shows examples, even though samsa start does not load the code of the other commands', async () => {
  const { commands } = await createProgram(['start', '--help']);
  expect(commands.map((each) => each.name())).not.toContain('topic');
  expect(helpOf(commands[0]!)).toContain('\nExamples:\n  samsa start ');
});

test('all example commands in docs/guides/developing/cli.md are accepted by the CLI parser', async () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/guides/developing/cli.md'), 'utf8');
  const blocks = [...page.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block!);
  const lines = blocks.flatMap((block) => block.split('\n')).filter((line) => /(^| )samsa( |$)/.test(line));
  expect(lines.length).toBeGreaterThan(20);
  for (const line of lines) expect(await selectedBy(line), line).not.toBe('');
});
