/** Explains why an application cannot be tested, and suggests configuration based on its observed behaviour. */
import { roughly } from '../../common/config/units.ts';
import { adviceLine } from '../../common/text/advice.ts';
import { type ChaosFlags, type Config, linesToAdd, listLine, section, UntestableError } from '../options.ts';
import { limitedIgnoreEntries } from '../outputs/output-name.ts';
import { endOf } from '../processes/application.ts';
import { portsOf } from '../processes/descendants.ts';
import { failureOf, type Run } from '../run/run.ts';
import type { WaitOutcome } from '../run/timing.ts';

/** A process can outlive its consumer, as when a kafkajs handler throws a `SyntaxError`. */
export const CRASH_ADVICE = 'If its handler has failed on a record, correct the input.';
/** Matches the usual addresses of a broker, such as kafka:29092. */
const BROKER_ADDRESS = /([a-z][\w.-]*|\d+(?:\.\d+){3})(?:\/[\d.]+)?:([1-3]?909[2-4])\b/i;
/** The exit codes of `curl -f` for an HTTP error, and of a shell for an unknown program. */
const REJECTIONS: readonly unknown[] = [22, 127];
const STATE_COMMANDS: Readonly<Record<number, string>> = {
  5432: "psql -h localhost -Atc 'SELECT * FROM orders'",
  3306: "mysql -h 127.0.0.1 -Ne 'SELECT * FROM shop.orders'",
  6379: 'redis-cli --scan',
  27017: 'mongoexport --quiet -d shop -c orders',
};

export function resetAdvice({ before }: ChaosFlags): string {
  if (before !== undefined) return 'Make sure that the before command resets all that the previous run left behind.';
  return `Reset what the previous run left behind. ${linesToAdd("before: psql -c 'TRUNCATE orders'   # or rm -rf DIRECTORY")}`;
}

/**
 * Rejects a command that starts the application out of reach of signals, as in a container, where it would be left
 * running.
 */
export function checkCommands({ commands, flags }: Config): void {
  if (flags.signal !== undefined) return;
  const line = commands.flat().join(' ');
  const [, engine, isCompose] =
    /\b(docker|podman|nerdctl)(?:([ -]compose)\b| +(?:container +)?(?:run|start)\b)/.exec(line) ?? [];
  const reject = (where: string, ...lines: string[]): never => {
    throw new UntestableError(`Samsa cannot signal an application ${where}. ${linesToAdd(...lines)}`);
  };
  if (engine !== undefined) {
    const name = isCompose
      ? 'SERVICE'
      : (/--name[ =](\S+)/.exec(line)?.[1] ?? 'NAME   # and run it with --rm --name NAME');
    const host = `host: host.${engine === 'podman' ? 'containers' : 'docker'}.internal   # and pass it KAFKA_BOOTSTRAP_SERVERS`;
    const hosts = flags.host !== undefined || /--net(work)?[ =]host/.test(line) ? [] : [host];
    reject('in a container', `signal: ${engine}${isCompose ?? ''} kill -s $CHAOS_SIGNAL ${name}`, ...hosts);
  }
  if (/(^|[\s/\\])gradlew?(\.bat)?\s/.test(line) && !line.includes('--no-daemon')) {
    reject("under Gradle's daemon", "signal: pkill -$CHAOS_SIGNAL -f 'com.example.[M]ain'   # your main class");
  }
}

/** Returns a function that rejects once it is clear that the application will not begin to work. */
export function watchStart(run: Run): () => Promise<void> {
  const { history, requests, input, setup } = run;
  let sign = '';
  let sinceMs = 0;
  let checkedMs = 0;
  const signOfTrouble = (): string => {
    if (requests.current !== undefined && REJECTIONS.includes(requests.failure?.exit)) return 'rejects requests';
    if (!history.hasConnected && otherAddress(run) !== undefined) return 'connects elsewhere';
    if (input.isVisible || history.hasRecords) return '';
    // Include the log, so that new output restarts the wait: an application that is logging may still be starting.
    return history.hasConnected || ports(run).listening.length > 0 ? `waits for input ${run.log}` : '';
  };
  return async () => {
    const nowMs = setup.clock.monotonic();
    if (nowMs - checkedMs < run.timing.settleMs) return;
    checkedMs = nowMs;
    const latest = signOfTrouble();
    if (latest !== sign) {
      sign = latest;
      sinceMs = nowMs;
    }
    // Wait at least as long as startup has taken so far, so that a slow application gets more time.
    if (sign !== '' && nowMs - sinceMs > Math.max(run.timing.idleMs, sinceMs - run.app.startedMs)) {
      throw await notWorking(run, 'stalled');
    }
  };
}

/** The error for a run without faults that did not get through its input. */
export async function notWorking(run: Run, ending: WaitOutcome, isRepeated = false): Promise<UntestableError> {
  const reason = whyNotWorking(run, ending, isRepeated);
  const evidence = run.history.hasRecords ? [] : await whatTheBrokerSaw(run);
  return new UntestableError([reason, ...evidence].join('\n'), run.log);
}

async function whatTheBrokerSaw(run: Run): Promise<string[]> {
  const findings = (await run.findings()).flatMap((each) => [`${each.text} [${each.code}]`, `  ${adviceLine(each)}`]);
  return [...section('Its last requests:', run.history.lastRequests), ...section('The broker found:', findings)];
}

function whyNotWorking(run: Run, ending: WaitOutcome, isRepeated: boolean): string {
  const { app, history, requests, input, broker } = run;
  const address = history.hasConnected ? undefined : otherAddress(run);
  const notConnected = `the application did not connect to ${broker.ready.bootstrapServers}`;
  const reset = isRepeated ? `\nThe first run worked. ${resetAdvice(run.setup.flags)}` : '';

  if (address !== undefined) {
    const { host, port } = address;
    const fix = /^(localhost|127\.)/.test(host)
      ? linesToAdd(`port: ${port}`)
      : 'Pass it $KAFKA_BOOTSTRAP_SERVERS in its command, in whichever variable or argument it reads.';
    return `${notConnected}, and its log mentions ${host}:${port}. ${fix}`;
  }

  if (app.exit) return `the application ${endOf(app)} without any fault.${reset}`;
  if (requests.failure !== undefined && !requests.acknowledged.includes(requests.failure.request)) {
    const { request } = requests.failure;
    const advice =
      request > 2 && !isRepeated ? '\nA request must not depend on another, because any of them may fail.' : reset;
    return failureOf('--drive', requests.failure, ` for request ${request} without any fault.`) + advice;
  }
  if (ending === 'busy') {
    return whyBusy(run);
  }

  const lines = inputLines(run);
  if (!history.hasConnected && (input.isVisible || lines.length === 0)) {
    const advice = 'Make it read KAFKA_BOOTSTRAP_SERVERS, or pass the port that it uses with --port.';
    return `${notConnected}. ${advice} If it is slow to start, raise --timeout.`;
  }

  if (history.hasRecords) return `the application stopped making progress without any fault. ${CRASH_ADVICE}${reset}`;
  if (input.topics.size > 0 && lines.length === 0) {
    const topics = [...input.topics].join(', ');
    return `the application read none of the records declared for ${topics}.${reset || ' If it is just slow, raise --timeout.'}`;
  }
  const advice = lines.length > 0 ? linesToAdd(...lines) : 'Declare input records, or send requests with --drive.';
  return `the application read and wrote no record.${reset || ` If it is just slow, raise --settle. ${advice}`}`;
}

function whyBusy({ stateChanges, history, timing, setup }: Run): string {
  const { ignore = [], output } = setup.flags;
  const timeout = roughly(timing.timeoutMs, 'ms');
  const fields = stateChanges.varyingFields;
  if (fields.length > 0) {
    const entries = fields.flatMap((path) => limitedIgnoreEntries(path, stateChanges.rowsChangedIn(path), []));
    const line = `${listLine('ignore', [...ignore, ...entries])}   # unless it is still working; then raise timeout`;
    return `--state still printed new values for ${fields.join(', ')} after ${timeout}. ${linesToAdd(line)}`;
  }

  const busy = `the application was still busy after ${timeout}.`;
  if (output !== undefined || history.writtenTopics.size === 0) {
    return `${busy} Use less input, or raise --timeout.`;
  }
  const topics = linesToAdd(listLine('output', [...history.writtenTopics]));
  return `${busy} Use less input, raise --timeout, or name only the topics that matter. ${topics}`;
}

function inputLines(run: Run): string[] {
  const { readTopics, namedTopics, apis } = run.history;
  // A consumer neither joins nor fetches while its topics do not exist.
  const wanted = [...(readTopics.size === 0 && apis.has('FindCoordinator') ? namedTopics : readTopics)];
  // It has not read the input that is there, so more input would not help.
  if (wanted.some((topic) => run.input.topics.has(topic))) return [];

  const records = ['a', 'b', 'a'].map((key, index) => `      - { key: ${key}, value: { json: { id: ${index + 1} } } }`);
  const [port] = run.input.isDriven ? [] : ports(run).listening.sort((a, b) => a - b);
  return [
    ...(wanted.length > 0 ? ['topics:'] : []),
    ...wanted.flatMap((name) => [`  - name: ${name}`, '    records:', ...records]),
    ...(port === undefined ? [] : [`drive: curl -fsS localhost:${port}/PATH --json '{"id":'$CHAOS_REQUEST'}'`]),
  ];
}

/**
 * The error for an application that has processed its input without any visible output. Call this while it is still
 * running, so that its ports can be inspected.
 */
export function noOutput(run: Run, isRepeated: boolean): UntestableError {
  const { listening, connected } = ports(run);
  const [ofDatabase] = connected.flatMap((port) => STATE_COMMANDS[port] ?? []);
  const state = ofDatabase ?? (listening.length > 0 ? `curl -fsS localhost:${Math.min(...listening)}/PATH` : 'COMMAND');
  const lines = linesToAdd(
    `state: ${state}   # prints what it has stored`,
    'before: COMMAND   # deletes that',
    'api: 18080   # instead, if it calls an HTTP API; point it at this port',
  );
  const advice = isRepeated
    ? resetAdvice(run.setup.flags)
    : `${CRASH_ADVICE} ${run.setup.flags.state ? '--state printed no rows.' : lines}`;
  return new UntestableError(`the application wrote no records, so there is nothing to compare. ${advice}`, run.log);
}

function ports({ app }: Run): ReturnType<typeof portsOf> {
  return portsOf(app.services.flatMap(({ pids }) => pids));
}

function otherAddress({ app, broker }: Run): { host: string; port: string } | undefined {
  const [, host, port = ''] = BROKER_ADDRESS.exec(app.log.join('\n')) ?? [];
  return host === undefined || broker.ready.bootstrapServers.includes(`:${port}`) ? undefined : { host, port };
}
