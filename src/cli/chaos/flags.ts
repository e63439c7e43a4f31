/** Declares the options of `samsa chaos`. The keys of its file are parsed as the same options. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  CONFIG_FILE,
  LOGS_DIRECTORY,
  PROBLEMS,
  QUESTIONS,
  splitIgnore,
  splitScope,
  stateCommands,
} from '../../chaos/options.ts';
import { withoutUnit } from '../../common/config/units.ts';
import { collect, PORT } from '../node-options.ts';

export function addChaosOptions(command: Command): Command {
  return command
    .option('--config <file>', `the command, topics and options (default: ${CONFIG_FILE})`)
    .optionsGroup('Application:')
    .option('--before <command>', 'resets its database or local state before each run')
    .option('--liveness <command>', 'its liveness probe; it is restarted if this keeps failing')
    .option('--signal <command>', 'sends it $CHAOS_SIGNAL, if it runs in a container or under a daemon')
    .option('--proxy <port:host:port>', 'forward a port to its database, and interrupt that connection', forwarding)
    .option('--api <port[:host:port]>', 'serve a stub of an HTTP API that it calls, or forward to your mock', api)
    .option('--api-response <text>', "the stub's status and body (default: 200 {})")
    .option('--idempotency-header <name>', 'calls that share this header count once (default: Idempotency-Key)')
    .optionsGroup('Input:')
    .option('--init <file>', 'the topics and input records, as for samsa start')
    .option('--drive <command>', 'sends request number $CHAOS_REQUEST, and exits with 0 if it is acknowledged')
    .option('--requests <n>', 'the number of requests per run (default: 8)', atLeast(4))
    .optionsGroup('Broker:')
    .option(PORT[0], 'the port for Kafka clients (default: a free port)', PORT[2])
    .option('--host <name>', 'the name by which a container reaches this machine (default: 127.0.0.1)')
    .option('-s, --set <key=value>', 'a broker configuration value', collect)
    .option('--kafka-version <version>', 'act as this Apache Kafka release, such as 3.7 (default: the newest)')
    .addOption(new Option('--brokers <n>', 'run a cluster of n brokers').argParser(atLeast(1)).conflicts('port'))
    .optionsGroup('Judging the result:')
    .option(
      '--state <command>',
      'prints the rows of a table, to compare like records. For several, use NAME: COMMAND',
      state,
    )
    .option('--check <command>', 'must exit with 0 at the end of each run')
    .option('--output <topic>', 'compare only this topic (default: all that the application writes)', collect)
    .option(
      '--dead-letters <output>',
      'a topic, table or call that keeps failed input (default: topics such as *.dlq and dlq.*)',
      deadLetters,
    )
    .option('--ignore <field>', 'do not compare a field, such as headers, state.3 or "value.at in invoices"', field)
    .option('--exactly-once', 'fail on duplicate records and repeated rows or calls too')
    .option('--strict', 'fail on warnings too')
    .option(
      '--accept <problem>',
      'do not fail on a problem, such as lost:broker-down or "repeated in POST /token"',
      problem,
    )
    .option(
      '--reject <problem>',
      'answer no to a question, so that a problem such as "lost in invoices" counts',
      rejected,
    )
    .optionsGroup('Runs:')
    .option('--runs <n>', 'the number of runs with a fault (default: enough to try each kind)', atLeast(1))
    .option('--skip <fault>', 'leave out a fault, such as broker-down', collect)
    .option('--shard <i/n>', 'make only a share of the runs, such as 1/3 in the first of three CI jobs', shard)
    .option('--replay <fault>', 'inject only this fault, as printed by a failure, in up to 8 runs or --runs')
    .option('--keep-going', 'continue after a failure')
    .option('--outage <time>', 'how long the broker is down; other outages scale with it (default: 30s)', duration)
    .option('--settle <time>', 'how long the application must be silent to count as finished (default: 1s)', duration)
    .option('--timeout <time>', 'how long it may go without progress (default: 60s)', duration)
    .optionsGroup('Reporting:')
    .option('--json', 'print the result as JSON')
    .option('--junit <file>', 'write the result as JUnit XML')
    .option('--logs <directory>', `where runs with a problem are recorded (default: ${LOGS_DIRECTORY})`)
    .option('-v, --verbose', "show the application's output");
}

const CALL = /^[A-Z]+ \/[^\s?]*$/;
const OUTPUT = new RegExp(`^[\\w.-]+$|${CALL.source}`);
const OUTPUT_FORMS = 'a topic, a table such as state.orders, or a call such as POST /orders/*/refund';

const field = scopedListOf(
  new RegExp(`^(key|value|headers)(\\..+)?$|^(state|api)\\..+$|${CALL.source}`),
  'key, value or headers, a part such as value.createdAt, state.3 or api.body.at, or a call such as POST /metrics',
  splitIgnore,
);
const deadLetters = listOf(OUTPUT, OUTPUT_FORMS);
const forwarding = listOf(/^\d{1,5}:.+:\d{1,5}$/, 'a free port and an address, such as 15432:localhost:5432');
const api = listOf(/^\d{1,5}(:.+:\d{1,5})?$/, 'a free port, such as 18080, or 18080:localhost:9000 for your own mock');
const problem = scopedListOf(
  new RegExp(`^(${[...PROBLEMS, ...QUESTIONS].join('|')})(:[a-z-]+)?$`),
  `one of ${PROBLEMS.join(', ')}`,
);
const rejected = scopedListOf(new RegExp(`^(${PROBLEMS.join('|')})(:[a-z-]+)?$`), `one of ${PROBLEMS.join(', ')}`);

function listOf(pattern: RegExp, expected: string): (text: string, earlier: string[] | undefined) => string[] {
  return (text, earlier) => {
    check(text, pattern, expected);
    return collect(text, earlier);
  };
}

/** Like `listOf`, but an entry may end with `in OUTPUT`. */
function scopedListOf(pattern: RegExp, expected: string, split = splitScope): ReturnType<typeof listOf> {
  return (text, earlier) => {
    const { subject, output } = split(text);
    check(subject, pattern, expected);
    if (output !== undefined) check(output, OUTPUT, OUTPUT_FORMS);
    return collect(text, earlier);
  };
}

function check(text: string, pattern: RegExp, expected: string): void {
  if (!pattern.test(text)) throw new InvalidArgumentError(`Expected ${expected}.`);
}

function state(text: string, earlier: string[] | undefined): string[] {
  const all = collect(text, earlier);
  if (stateCommands({ state: all }).size === all.length) return all;
  throw new InvalidArgumentError('Give each command a name of its own, as in orders: COMMAND.');
}

function shard(text: string): string {
  const [, index, count] = /^([1-9]\d*)\/(\d+)$/.exec(text) ?? [];
  if (Number(index) <= Number(count)) return text;
  throw new InvalidArgumentError('Expected the number of this job and of all jobs, such as 1/3.');
}

function atLeast(min: number): (text: string) => number {
  return (text) => {
    if (/^\d{1,5}$/.test(text) && Number(text) >= min) return Number(text);
    throw new InvalidArgumentError(`Expected an integer of at least ${min}.`);
  };
}

function duration(text: string): number {
  const ms = withoutUnit(text, 'ms');
  if (ms !== text && Number(ms) > 0) return Number(ms);
  throw new InvalidArgumentError('Expected a time such as 500ms, 5s or 2m.');
}
