/** Declares the commands of `samsa`. Their implementations are loaded lazily. */
import { Command, InvalidArgumentError, Option } from 'commander';
import packageJson from '../../package.json' with { type: 'json' };
import { tuneEngine, tuneEngineLater } from '../common/platform/tune-engine.ts';
import { addDumpLogCommand } from './dump-log/command.ts';
import { ExitCode } from './exit-code.ts';
import type { FormatArguments } from './format.ts';
import { collect, DATA_DIR, environmentOf, FROM_ENV, HTTP_PORT, PORT, settingsOf } from './node-options.ts';

// The time at which the command started. Measurements from this point include Node.js's own startup time, but not
// anything else that ran earlier in the same process. Bun and Deno do not provide `performance.nodeTiming`.
const startedMs = performance.now() - (performance.nodeTiming?.bootstrapComplete ?? performance.now());
// Read the parent process ID as early as possible, because it changes if the parent exits.
const parentAtStart = process.ppid;

const COMPLETION_COMMANDS = ['completion', 'complete'];

/** Running `samsa` without a command starts a broker for development, with the web console and findings in its log. */
const DEFAULT_COMMAND = [
  'start',
  '--default',
  'http.listeners=http://localhost:8082',
  '--default',
  'samsa.diagnostics=full',
  '--default',
  'samsa.group.remove.disconnected.members=true',
];
const PROGRAM_OPTIONS = ['-h', '--help', '-V', '--version'];

const PLAIN_OR_START =
  'Plain `samsa` starts a broker with the HTTP API and the console on port 8082; `samsa start` serves them only if ' +
  'you pass --http-port or set http.listeners.';

const DURABLE = 'samsa.durable=true';
const NOT_DURABLE = 'samsa.durable=false';

const FILE_HELP = "a configuration file in Kafka's format";
const SET_HELP = 'a configuration value; overrides the file and the environment';
const DEFAULT_HELP = 'a configuration value that applies only if the key is not set elsewhere';

interface NodeArguments {
  set?: string[];
  readonly default?: string[];
  readonly dataDir?: string;
  readonly fromEnv?: boolean;
  readonly port?: number;
  readonly httpPort?: number;
}

interface StartArguments extends NodeArguments {
  readonly clusterId?: string;
  readonly init?: string;
  readonly durable?: boolean;
  readonly test?: boolean;
  readonly control?: string;
  readonly parentPid?: number;
  readonly storage?: 'memory' | 'temporary';
  readonly losesWrites?: boolean;
  readonly kafkaVersion?: string;
  readonly brokers?: number;
  readonly host?: string;
  readonly join?: string;
  readonly supervised?: boolean;
}

interface StorageArguments extends NodeArguments {
  readonly config?: string;
}

/** Inserts the default command if the arguments have none. */
export function withDefaultCommand(args: readonly string[]): string[] {
  const [first] = args;
  const hasCommand = first !== undefined && (!first.startsWith('-') || PROGRAM_OPTIONS.includes(first));
  return [...(hasCommand ? [] : args.includes('--test') ? ['start'] : DEFAULT_COMMAND), ...args];
}

/**
 * Builds the command-line parser. For `samsa start`, the other commands are not loaded, which keeps broker startup
 * fast.
 * @param args the result of `withDefaultCommand`
 */
export async function createProgram(args: readonly string[]): Promise<Command> {
  const program = new Command('samsa')
    .description(`${packageJson.description}\n\n${PLAIN_OR_START}`)
    .version(packageJson.version)
    .showHelpAfterError('See --help for usage.')
    .exitOverride();
  addStartCommand(program);

  const [name = ''] = args;
  if (name !== 'start') {
    addFileCommands(program);
    addDumpLogCommand(program);
    const { addClientCommands, processEnvironment } = await import('./commands/commands.ts');
    const done = (exitCode: number): void => {
      process.exitCode = exitCode;
    };
    addClientCommands(program, { environment: processEnvironment, onLoaded: () => tuneEngineLater('client'), done });

    // Add shell completion last, because it covers only the commands that have been registered so far. The generated
    // shell script calls `samsa complete`.
    if (COMPLETION_COMMANDS.includes(name)) {
      const { default: addCompletion } = await import('@bomb.sh/tab/commander');
      addCompletion(program, { completionCommandName: 'completion' });
    } else {
      program
        .command('completion')
        .description('print a shell completion script')
        .argument('<shell>', 'zsh, bash, fish or powershell');
    }
  }

  if (name !== 'start' || args.some((arg) => PROGRAM_OPTIONS.includes(arg))) {
    (await import('./help.ts')).addHelp(program);
  }
  return program;
}

function addStartCommand(program: Command): void {
  program
    .command('start')
    .summary('start a broker, or a cluster of brokers')
    .description(`start a broker, or a cluster of brokers\n\n${PLAIN_OR_START}`)
    .argument('[server.properties]', FILE_HELP)
    .option(...PORT)
    .option(...HTTP_PORT)
    .option(...DATA_DIR)
    .option('-s, --set <key=value>', SET_HELP, collect)
    .option('--default <key=value>', DEFAULT_HELP, collect)
    .option(...FROM_ENV)
    .option('--init <file>', 'create the topics, schemas, users, ACLs and records of a YAML or JSON file, once')
    .option('--cluster-id <id>', 'the cluster ID used to format an empty data directory')
    .option('--durable', `flush records before acknowledging them, which is the default (${DURABLE})`)
    .option('--no-durable', `acknowledge records before they are flushed, as Apache Kafka does (${NOT_DURABLE})`)
    .optionsGroup('Cluster options:')
    .addOption(new Option('--brokers <n>', 'run a cluster of n brokers on this machine').argParser(brokerCount))
    .addOption(machineOption('--host <name>', "this machine's host name or address, as advertised to other machines"))
    .addOption(
      machineOption('--join <address>', 'join the cluster of another machine: its host, or host:port of a controller'),
    )
    .addOption(new Option('--supervised').hideHelp())
    .optionsGroup('Test mode:')
    .addOption(
      new Option(
        '--test',
        'run in memory on free ports, print one JSON line, and serve the control interface',
      ).conflicts('clusterId'),
    )
    .option('--control <host:port>', 'the address of the control interface (default: a free port of 127.0.0.1)')
    .option('--parent-pid <pid>', 'exit when this process does; 0 for never (default: the parent process)', processId)
    .addOption(
      new Option('--storage <kind>', 'where to keep the data (default: memory)').choices(['memory', 'temporary']),
    )
    .option('--kafka-version <version>', 'act as this Apache Kafka release, such as 3.7 (default: the newest)')
    .option('--loses-writes', 'a killed broker loses unflushed writes, as in a power failure')
    .action(runStartCommand);
}

async function runStartCommand(file: string | undefined, options: StartArguments, command: Command): Promise<void> {
  if (options.durable !== undefined) options.set = collect(options.durable ? DURABLE : NOT_DURABLE, options.set);
  // A closed terminal or a full disk must not crash the broker.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});

  const common = commonStartOptions(file, options);
  if (options.test === true) process.exit(await runTestCluster(common, options, command));

  const testModeOption =
    options.control ?? options.parentPid ?? options.storage ?? options.losesWrites ?? options.kafkaVersion;
  if (testModeOption !== undefined) {
    command.error('error: the options of test mode need --test');
  }

  const { brokers, host, join, supervised: isSupervised = false } = options;
  if (brokers !== undefined) {
    const { startNodes } = await import('./nodes/start-nodes.ts');
    process.exit(await startNodes({ ...common, brokers, host, join, onReady: whenReady }));
  }

  const exitCode = await runSingleNode(common, isSupervised);
  // Exit explicitly. Shutdown is complete and the log output has been flushed, so leftover handles must not keep
  // the process alive.
  process.exit(exitCode);
}

type CommonStartOptions = ReturnType<typeof commonStartOptions>;

/** Returns the options that test mode, a cluster and a single node all take. */
function commonStartOptions(file: string | undefined, options: StartArguments) {
  const { stdout, stderr } = process;
  const { init } = options;
  const common = { file, ...sourcesOf(options), init, startedMs, stdout, stderr, signals: process };
  if (options.clusterId !== undefined) common.env.CLUSTER_ID = options.clusterId;
  return common;
}

/** Runs `samsa start --test` until it stops, and returns the exit code. */
async function runTestCluster(common: CommonStartOptions, options: StartArguments, command: Command): Promise<number> {
  if (options.dataDir !== undefined) {
    command.error(
      'error: test mode discards its data, so it takes no --data-dir; for files on disk, use --storage temporary',
    );
  }

  const { brokers, control, parentPid, storage, losesWrites, kafkaVersion, fromEnv } = options;
  const { runTestMode } = await import('./test-mode/test-mode.ts');
  return runTestMode({
    ...common,
    // A test must not depend on the SAMSA_* variables of the developer's shell either.
    env: fromEnv === true ? common.env : {},
    parentPid: parentPid ?? parentAtStart,
    brokers,
    control,
    storage,
    losesWrites,
    kafkaVersion,
    onReady() {
      whenReady();
      // Many test brokers end within a second.
      tuneEngineLater('broker');
    },
  });
}

/** Runs one node in this process until it stops, and returns the exit code. */
async function runSingleNode(common: CommonStartOptions, isSupervised: boolean): Promise<number> {
  const { start } = await import('./start.ts');

  // Shut down if the supervisor requests it or dies; see `startNode`.
  // As with a real signal, the process just exits if startup has not installed its handler yet.
  const stop = () => process.emit('SIGTERM') || process.exit(ExitCode.FAILED);
  const allStarted = new Promise<void>((resolve) => {
    if (!isSupervised) resolve();
    else process.on('message', (message) => (message === 'started' ? resolve() : stop())).once('disconnect', stop);
  });

  return start({
    ...common,
    isSupervised,
    allStarted,
    async onReady(address, httpUrl) {
      if (isSupervised) process.send?.({ address, httpUrl });
      whenReady();
      tuneEngine('broker');
    },
  });
}

function addFileCommands(program: Command): void {
  storageCommand(program, 'format')
    .description("format a node's data directories, with the options of kafka-storage format")
    .option(...PORT)
    .option(...HTTP_PORT)
    .option('-t, --cluster-id <id>', 'the cluster ID (default: random)')
    .option('-s, --standalone', 'make this node the only initial voter (default)')
    .option('-I, --initial-controllers <list>', 'the initial voters: id@host:port:directory-id, separated by commas')
    .option('-N, --no-initial-controllers', 'the node will join an existing quorum')
    .addOption(
      new Option('--brokers <n>', 'format all nodes of a cluster for samsa start --brokers')
        .argParser(brokerCount)
        .conflicts(['standalone', 'initialControllers']),
    )
    .option('-r, --release-version <version>', 'the Kafka release that determines the initial feature levels')
    .option('-f, --feature <name=level>', 'the level of one feature', collect, [])
    .option('-S, --add-scram <credential>', "a user: 'SCRAM-SHA-256=[name=alice,password=alice-secret]'", collect, [])
    .option('-g, --ignore-formatted', 'skip already formatted directories instead of failing')
    .action(async (file: string | undefined, options: StorageArguments & FormatArguments) => {
      const { format } = await import('./format.ts');
      const { stdout, stderr } = process;
      process.exitCode = await format({ file: options.config ?? file, ...sourcesOf(options), stdout, stderr }, options);
    });

  storageCommand(program, 'info')
    .description("show the contents of a node's data directories, like kafka-storage info")
    .action(async (file: string | undefined, options: StorageArguments) => {
      const { info } = await import('./format.ts');
      const { stdout, stderr } = process;
      process.exitCode = await info({ file: options.config ?? file, ...sourcesOf(options), stdout, stderr });
    });

  program
    .command('wire')
    .summary('decode captured Kafka protocol messages')
    .description(
      'decode captured messages: read JSON lines {name, type, version, hex}, write {name, version, json, hex}',
    )
    .option('--frame', 'treat hex as a complete request or response, including its header')
    .action(async ({ frame = false }: { frame?: boolean }) => {
      await (await import('./wire.ts')).wireStandardStreams(frame);
    });
}

function whenReady(): void {
  // The code cache and the container image's health check (`deploy/image/entrypoint.mjs`) wait for this message.
  process.getBuiltinModule('node:diagnostics_channel').channel('samsa:ready').publish({});
}

function storageCommand(program: Command, name: string) {
  return program
    .command(name)
    .argument('[server.properties]', FILE_HELP)
    .option('-c, --config <file>', 'the same')
    .option(...DATA_DIR)
    .option('--set <key=value>', SET_HELP, collect)
    .option('--default <key=value>', DEFAULT_HELP, collect)
    .option(...FROM_ENV);
}

function sourcesOf(options: NodeArguments) {
  const { default: defaults = [], port, httpPort } = options;
  return { set: settingsOf(options), defaults, env: environmentOf(options, process.env), port, httpPort };
}

function machineOption(flags: string, description: string) {
  return new Option(flags, description).implies({ brokers: 1 }).conflicts('test');
}

function brokerCount(text: string): number {
  if (/^[1-9]\d?$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a number from 1 to 99.');
}

function processId(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a process ID, or 0.');
}
