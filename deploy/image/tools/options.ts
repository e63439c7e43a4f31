/** Parses options as Kafka's tools do, and connects to the cluster that they name. */
import { KafkaError } from '../../../protocol/errors.ts';
import { UsageError } from '../../../src/cli/commands/arguments.ts';
import { type ClientEnvironment, type Session, withCluster } from '../../../src/cli/commands/session.ts';
import { isTransientFailure } from '../../../src/client/cluster.ts';
import { retry } from '../../../src/common/async/retry.ts';

/** Resolves to the exit code. Throws `UsageError` for arguments that it does not implement. */
export type Tool = (args: readonly string[], environment: ClientEnvironment) => Promise<number>;

export const CONNECTION = ['bootstrap-server=', 'command-config='];
const RETRY_MS = 250;

export class Options {
  readonly positionals: string[] = [];
  readonly #values = new Map<string, string[]>();

  /**
   * Accepts one dash or two, like Kafka's tools, and unambiguous abbreviations, like their older versions.
   * @param known the option names, with a trailing `=` if the option takes a value
   */
  constructor(args: readonly string[], known: readonly string[], maxPositionals = 0) {
    const rest = [...args];
    for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
      const [, given, inline] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
      if (given === undefined) {
        if (this.positionals.push(arg) > maxPositionals) throw new UsageError(`unexpected argument ${arg}`);
        continue;
      }
      const exact = known.filter((each) => nameOf(each) === given);
      const [option, other] = exact.length > 0 ? exact : known.filter((each) => each.startsWith(given));
      if (option === undefined || other !== undefined) {
        throw new UsageError(`--${given} is not supported here; use ${flagsOf(known.map(nameOf))}`);
      }
      const name = nameOf(option);
      if (name === option && inline !== undefined) throw new UsageError(`--${name} takes no value`);
      const value = name === option ? '' : (inline ?? rest.shift());
      if (value === undefined) throw new UsageError(`--${name} needs a value`);
      this.#values.set(name, [...this.all(name), value]);
    }
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  all(...names: string[]): string[] {
    return names.flatMap((name) => this.#values.get(name) ?? []);
  }

  /** The value of an option that may be given once, under any of these names. */
  optional(...names: string[]): string | undefined {
    const [value, other] = this.all(...names);
    if (other !== undefined) throw new UsageError(`--${names[0]} may be given only once`);
    return value;
  }

  required(...names: string[]): string {
    const value = this.optional(...names);
    if (value === undefined) throw new UsageError(`--${names[0]} is required`);
    return value;
  }

  integer(name: string): number | undefined {
    const text = this.optional(name);
    if (text !== undefined && !/^[+-]?\d+$/.test(text)) throw new UsageError(`--${name} must be an integer`);
    return text === undefined ? undefined : Number(text);
  }

  /** Returns the one option among `names` that was given. */
  oneOf<Name extends string>(names: readonly Name[]): Name {
    const [name, other] = names.filter((each) => this.has(each));
    if (name === undefined || other !== undefined) throw new UsageError(`expected one of ${flagsOf(names)}`);
    return name;
  }
}

/** Finds the one action, such as `--list`, and refuses the options of the other actions. */
export function parseAction<Actions extends Record<string, { readonly options: readonly string[] }>>(
  args: readonly string[],
  common: readonly string[],
  actions: Actions,
) {
  const names: (keyof Actions & string)[] = Object.keys(actions);
  const all = new Set([...common, ...names, ...Object.values(actions).flatMap(({ options }) => options)]);
  const action = actions[new Options(args, [...all]).oneOf(names)]!;
  return { action, options: new Options(args, [...common, ...names, ...action.options]) };
}

export function choice<const Value extends string>(text: string, values: readonly Value[]): Value {
  const value = values.find((each) => each === text);
  if (value === undefined) throw new UsageError(`${text} is not supported here; use ${values.join(', ')}`);
  return value;
}

/** Compiles a regular expression that must match a whole topic name. */
export function topicPattern(source: string): RegExp {
  try {
    return new RegExp(`^(?:${source})$`);
  } catch (cause) {
    throw new UsageError(`${source} is an invalid regex`, { cause });
  }
}

/** Like `topicPattern`, but a comma means "or", as in Kafka's `IncludeList`. */
export function includeList(source = '.*'): RegExp {
  return topicPattern(source.replaceAll(',', '|').replace(/ |^["']+|["']+$/g, ''));
}

export function nameOf(option: string): string {
  return option.replace(/=$/, '');
}

function flagsOf(names: readonly string[]): string {
  return names.map((name) => `--${name}`).join(', ');
}

export function positiveInteger(text: string, what: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new UsageError(`${what} must be a number greater than 0`);
  return Number(text);
}

interface Connection {
  readonly servers: string;
  readonly file: string | undefined;
  readonly properties?: ReadonlyMap<string, string>;
  readonly brokers?: number;
  readonly timeoutMs?: number;
}

export function connectionOf(options: Options): Connection {
  return { servers: options.required('bootstrap-server'), file: options.optional('command-config') };
}

/** Waits for the cluster before it runs `work`. Init jobs rely on Kafka's tools to wait while the broker starts. */
export function whenConnected(
  { servers, file, properties, brokers = 1, timeoutMs }: Connection,
  environment: ClientEnvironment,
  work: (session: Session) => Promise<unknown>,
): Promise<number> {
  // Java resolves an empty host name to the loopback address.
  const bootstrapServer = servers.replace(/(^|,|\/\/):(?=\d)/g, '$1localhost:');
  const set = [...(properties ?? [])].map((entry) => entry.join('='));
  return withCluster(
    { bootstrapServer, set, ...(file !== undefined && { commandConfig: file }) },
    environment,
    async (session) => {
      const { cluster } = session;
      const { clock } = cluster.ports;
      const endMs = clock.monotonic() + (timeoutMs ?? cluster.config.apiTimeoutMs);
      const countBrokers = async (): Promise<void> => {
        const { length } = (await cluster.metadata([])).brokers;
        if (length < brokers) {
          throw new KafkaError('LEADER_NOT_AVAILABLE', `expected ${brokers} brokers, found ${length}`);
        }
      };
      await retry(clock, countBrokers, (failure) => {
        if (!isTransientFailure(failure) || clock.monotonic() > endMs) throw failure;
        return RETRY_MS;
      });
      return work(session);
    },
  );
}

/** Prints lines unchanged. `Output.line` would escape their tabs. */
export function print({ stdout }: ClientEnvironment, ...lines: string[]): void {
  for (const line of lines) stdout.write(`${line}\n`);
}
