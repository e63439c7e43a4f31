import type { Clock } from '../common/platform/clock.ts';
import type { InitState } from '../services/init/init-state.ts';
import type { TestBroker } from './test-broker.ts';

export const CONFIG_FILE = 'samsa-chaos.yaml';
export const LOGS_DIRECTORY = 'samsa-chaos-logs';

/** The kinds of problems that the checkers report, and that `--accept` takes. */
export const PROBLEMS = [
  'lost',
  'changed',
  'unexpected',
  'duplicated',
  'repeated',
  'stale',
  'reordered',
  'partial',
  'stuck',
  'bad-record',
  'check-failed',
  'duplicate-input',
  'no-timeout',
  'starts-at-latest',
  'acks-1',
  'finding',
] as const;

/** The questions that `--accept` can answer. Each has its own name, so that the answer accepts no proven problem. */
export const QUESTIONS = [
  'unmatched-letter',
  'skipped-update',
  'shifted-total',
  'reset-total',
  'overwritten',
  'interleaved',
  'retried',
  'batched',
] as const;

export type Problem = (typeof PROBLEMS | typeof QUESTIONS)[number];

/** A program and its arguments, or a line for the shell. */
export type CommandLine = readonly string[] | string;

/** The options of `samsa chaos`, from flags or from its file. Times are in milliseconds. */
export interface ChaosFlags {
  readonly config?: string;
  readonly before?: string;
  readonly liveness?: string;
  readonly signal?: string;
  /** Each is `PORT:HOST:PORT`. */
  readonly proxy?: readonly string[];
  /** Each is `PORT` for a stub, or `PORT:HOST:PORT`. */
  readonly api?: readonly string[];
  /** An optional status code, and the body. */
  readonly apiResponse?: string;
  readonly idempotencyHeader?: string;
  readonly init?: string;
  readonly drive?: string;
  readonly requests?: number;
  readonly host?: string;
  readonly port?: number;
  readonly set?: readonly string[];
  readonly brokers?: number;
  readonly kafkaVersion?: string | undefined;
  /** Each is `COMMAND` or `NAME: COMMAND`. */
  readonly state?: readonly string[];
  readonly check?: string;
  readonly output?: readonly string[];
  readonly deadLetters?: readonly string[];
  /** Each is `FIELD`, optionally followed by `in OUTPUT` and `= VALUES`, or the method and path of a call. */
  readonly ignore?: readonly string[];
  readonly exactlyOnce?: boolean;
  readonly strict?: boolean;
  /** Each is `PROBLEM` or `PROBLEM:FAULT`, optionally followed by `in OUTPUT`. */
  readonly accept?: readonly string[];
  /** Answers questions with no. The entries are like those of `accept`. */
  readonly reject?: readonly string[];
  readonly skip?: readonly string[];
  readonly runs?: number;
  /** `INDEX/COUNT`, counting from 1. */
  readonly shard?: string;
  readonly replay?: string;
  readonly keepGoing?: boolean;
  readonly outage?: number;
  readonly settle?: number;
  readonly timeout?: number;
  readonly json?: boolean;
  readonly junit?: string;
  readonly logs?: string;
  readonly verbose?: boolean;
}

/** The command line, merged with the file. */
export interface Config {
  /** One for each service of the application. */
  readonly commands: readonly CommandLine[];
  readonly flags: ChaosFlags;
  readonly init: InitState;
  /** The working directory of all commands. */
  readonly directory: string;
}

/** What all runs share. */
export interface Setup extends Config {
  readonly env: NodeJS.ProcessEnv;
  /** The `CHAOS_INSTANCE` of the application and of the user's commands. It is 1 unless a control needs 2. */
  readonly instance?: 1 | 2;
  readonly clock: Clock;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  readonly outageMs: number;
  /** A run that takes this long reports what it is waiting for, and again at this interval. */
  readonly statusIntervalMs: number;
  /** Rejects with an `UntestableError` if the options or the initial state are invalid. */
  readonly launchBroker: (
    options: Pick<ChaosFlags, 'port' | 'set' | 'brokers' | 'kafkaVersion'>,
    init: InitState,
  ) => Promise<TestBroker>;
  /** Receives the output of the application and of the shell commands. */
  readonly onOutput: (text: string) => void;
  /** Receives progress messages. */
  readonly onProgress: (text: string) => void;
  /** Writes the record of a run to a new file. Resolves to its path, or to null if that failed. */
  readonly saveJournal: (name: string, lines: readonly string[]) => Promise<string | null>;
}

/** The `--state` commands, by the name of their output. */
export function stateCommands({ state = [] }: ChaosFlags): Map<string, string> {
  return new Map(
    state.map((text) => {
      const [, name, command = text] = /^(\w+): (.*)/s.exec(text) ?? [];
      return [name === undefined ? '(state)' : `(state.${name})`, command];
    }),
  );
}

/** Whether the options show that the application keeps data outside Kafka. */
export function hasDatabase({ before, state, check, proxy }: ChaosFlags): boolean {
  return (before ?? state ?? check ?? proxy) !== undefined;
}

/** Splits an `accept` or `ignore` entry such as `repeated in POST /oauth/token`. */
export function splitScope(entry: string): { subject: string; output: string | undefined } {
  const [, subject = entry, output] = /^(.+) in (.+)$/.exec(entry) ?? [];
  return { subject, output };
}

/** Splits an `ignore` entry, which may end with the values that it allows, as in `state.3 = 0..3600`. */
export function splitIgnore(entry: string): ReturnType<typeof splitScope> & { values: string | undefined } {
  const [, scoped = entry, values] = /^(.+?) = (.+)$/.exec(entry) ?? [];
  return { ...splitScope(scoped), values };
}

export function parseAccept(entry: string) {
  const { subject, output } = splitScope(entry);
  const [problem, fault] = subject.split(':');
  return { problem, fault, output };
}

/** Formats an option that takes a list, as a line of the file. */
export function listLine(option: string, entries: readonly string[]): string {
  const quoted = [...new Set(entries)].map((entry) => (/[,[\]{}#]|:( |$)/.test(entry) ? JSON.stringify(entry) : entry));
  return `${option}: [${quoted.join(', ')}]`;
}

/** Formats lines that the user can copy into the file. */
export function linesToAdd(...lines: readonly string[]): string {
  return [`Add to ${CONFIG_FILE}:`, '', ...lines].join('\n');
}

/** Formats the lines for both answers to a question, each of which replaces any line of its option. */
export function bothAnswers(yes: readonly string[], no: string): string {
  return [`To answer no, set in ${CONFIG_FILE}:`, '', no, '', 'To answer yes, set:', '', ...yes].join('\n');
}

/** Expands tabs, such as those of a Java stack trace, which would otherwise be escaped as control characters. */
export function section(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', heading, ...lines.map((line) => `  ${line.replaceAll('\t', '    ')}`)];
}

/** The application cannot be tested. The message says why, and what to do. */
export class UntestableError extends Error {
  override readonly name = 'UntestableError';
  readonly code = 'UNTESTABLE';
  /** The last lines that the application printed. */
  readonly log: readonly string[];

  constructor(message: string, log: readonly string[] = []) {
    super(message);
    this.log = log;
  }
}
