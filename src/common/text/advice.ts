/** Builds and renders the advice of findings, and adapts its commands to the way that the reader runs Samsa. */
import type { Advice, SuggestedCommand } from '../../../protocol/samsa/advice.ts';
import { printableLine } from '../platform/printable.ts';
import { abridged, type ShellCommand, shellCommand } from './wording.ts';

/** The beginnings of the commands that connect to no broker, or that name the broker in an argument. */
const WITHOUT_BOOTSTRAP_SERVER = ['samsa start', 'samsa dump-log', 'samsa doctor '];

export interface Invocation {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The address of a broker, for commands that would otherwise connect to the default one. */
  readonly address?: string | undefined;
  /** The client properties file, which may be all that names the cluster. */
  readonly commandConfig?: string | undefined;
}

/** @param command a `samsa …` command. Build it with `shellCommand` if it contains a name or a path. */
export function suggest(description: string, command: string | ShellCommand): SuggestedCommand {
  const placeholders = typeof command === 'string' ? [] : [...command.placeholders];
  const names = placeholders.map(([placeholder, name]) => `${placeholder} is ${JSON.stringify(abridged(name))}`);
  const legend = names.length === 0 ? '' : ` (${printableLine(names.join(', '))})`;
  return { description: description + legend, command: String(command) };
}

/** Someone who has started this process through npm probably has no `samsa` on the PATH. */
export function programName(env: Invocation['env']): string {
  return env.npm_command === undefined ? 'samsa' : 'npx samsa-kafka';
}

/** Adapts a `samsa …` command, so that the reader can run it as it is. */
export function runnable(command: string, { env, address, commandConfig }: Invocation): string {
  const isDefault = address === undefined || address === (env.SAMSA_BOOTSTRAP_SERVER ?? 'localhost:9092');
  const takesAddress = !WITHOUT_BOOTSTRAP_SERVER.some((start) => command.startsWith(start));
  const flag = takesAddress && !isDefault ? shellCommand` -b ${address}` : '';
  const file = takesAddress && commandConfig !== undefined ? shellCommand` --command-config ${commandConfig}` : '';
  return command.replace('samsa', programName(env)) + flag + file;
}

export function withRunnableCommands<F extends Partial<Advice>>(finding: F, invocation: Invocation): F {
  if (finding.commands === undefined) return finding;
  const commands = finding.commands.map((each) => ({ ...each, command: runnable(each.command, invocation) }));
  return { ...finding, commands };
}

/** Renders each command as a line that ends with the command, so that it is easy to copy. */
export function commandLines({ commands = [] }: Partial<Advice>): string[] {
  return commands.map(({ description, command }) => `${description}: ${command}`);
}

/** Renders advice with its commands where there is only one line for it, as in a log. */
export function adviceLine(finding: Partial<Advice>): string {
  return `${finding.advice ?? ''} ${commandLines(finding).join('. ')}`.trim();
}
