/** Declares `samsa chaos`. Its implementation is loaded lazily. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { withoutUnit } from '../../common/config/units.ts';
import { collect, PORT } from '../node-options.ts';
import type { ChaosFlags } from './options.ts';

export function addChaosCommand(program: Command): void {
  program
    .command('chaos')
    .summary('find out whether an application loses or duplicates records when it fails')
    .description(
      'run an application on a fresh in-memory broker, first undisturbed and then with one fault at a time, and ' +
        'compare its output. The address is in KAFKA_BOOTSTRAP_SERVERS.',
    )
    .argument('<command...>', 'the application, after --')
    .option('--init <file>', 'the topics and input records, as for samsa start')
    .option(PORT[0], 'the port for Kafka clients (default: a free port)', PORT[2])
    .option('-s, --set <key=value>', 'a broker configuration value', collect)
    .addOption(new Option('--brokers <n>', 'run a cluster of n brokers').argParser(positive).conflicts('port'))
    .optionsGroup('Judging the result:')
    .option('--exactly-once', 'fail on duplicate records too')
    .option('--output <topic>', 'compare only this topic (default: all that the application writes)', collect)
    .option('--ignore <field>', 'do not compare key, value, headers, or a part such as value.createdAt', field)
    .addOption(
      new Option('--check <command>', 'judge each run by the exit code of a shell command instead').conflicts([
        'exactlyOnce',
        'ignore',
      ]),
    )
    .option('--before <command>', 'a shell command that resets side effects before each run')
    .optionsGroup('Runs:')
    .option('--runs <n>', 'the number of runs with a fault (default: enough to try each kind)', positive)
    .option('--replay <fault>', 'inject only this fault, as printed by a failure, in up to 8 runs or --runs')
    .option('--keep-going', 'continue after a failure')
    .option('--settle <time>', 'how long the application must be silent to count as finished (default: 1s)', duration)
    .option('--timeout <time>', 'how long it may take to process the input (default: 60s)', duration)
    .optionsGroup('Reporting:')
    .option('--json', 'print the result as JSON')
    .option('--junit <file>', 'write the result as JUnit XML')
    .option('-v, --verbose', "show the application's output")
    .addHelpText('after', '\nExit code: 0 all runs passed, 1 a bug was found, 2 the application could not be tested.')
    .action(async (command: string[], flags: ChaosFlags) => {
      const { chaos } = await import('./chaos.ts');
      const { env, stdout, stderr } = process;
      // A closed pipe must not end this process before it has stopped the application.
      for (const stream of [stdout, stderr]) stream.on('error', () => {});
      process.exitCode = await chaos(command, flags, { env, stdout, stderr, signals: process });
    });
}

function field(text: string, earlier: string[] | undefined): string[] {
  if (/^(key|value|headers)(\..+)?$/.test(text)) return collect(text, earlier);
  throw new InvalidArgumentError('Expected key, value or headers, or a part such as value.createdAt.');
}

function positive(text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a positive integer.');
}

function duration(text: string): number {
  const ms = withoutUnit(text, 'ms');
  if (ms !== text && Number(ms) > 0) return Number(ms);
  throw new InvalidArgumentError('Expected a time such as 500ms, 5s or 2m.');
}
