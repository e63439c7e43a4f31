/** Finds the commands in a finding's advice, and adapts them to the way that the reader runs Samsa. */
import { shellCommand } from './wording.ts';

/** A command follows a colon, and ends with its sentence. `shellCommand` quotes any value that would end it early. */
export const COMMAND = /(?<=: )((?:npx samsa-kafka|samsa)(?: (?:[\w:@/=-]|\.(?=\S)|'[^']*'|\\')+)+)/;
/** Other messages name a command in the middle of a sentence. */
const MENTION =
  /(?<![\w./-])samsa(?= (?:acl|backup|cluster|config|doctor|dump-log|group|mirror|restore|start|topic|user)\b)/;

export interface Invocation {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The address of a broker, for commands that would otherwise connect to the default one. */
  readonly address?: string | undefined;
}

/** Rewrites a `samsa …` command. Someone who has started this process through npm probably has no `samsa` on the PATH. */
export function runnable(command: string, { env, address }: Invocation): string {
  const isDefault = address === undefined || address === (env.SAMSA_BOOTSTRAP_SERVER ?? 'localhost:9092');
  const flag = isDefault || command.includes('HOST:PORT') ? '' : shellCommand` -b ${address}`;
  return (env.npm_command === undefined ? command : command.replace('samsa', 'npx samsa-kafka')) + flag;
}

export function withRunnableCommands(text: string, { env, address }: Invocation): string {
  return text.replace(new RegExp(`${COMMAND.source}|${MENTION.source}`, 'g'), (match, command) =>
    runnable(match, command === undefined ? { env } : { env, address }),
  );
}
