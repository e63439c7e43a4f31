/**
 * Runs Apache Kafka's command line tools in one JVM, invoked as from a shell, and keeps a transcript: each command, its
 * standard output, its standard error prefixed with `! `, and any nonzero exit code. Values that vary between runs
 * (IDs, ports, paths, times) are replaced with placeholders.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../cleanup.ts';
import { folder } from '../install.ts';
import { compileJava, startJavaService } from './jvm.ts';

export type Toolbox = ReturnType<typeof startToolbox>;
export type Replacement = [pattern: string | RegExp, replacement: string | ((match: string) => string)];
/** An unpredictable part of a command or its output. A pattern without a replacement becomes `<…>`. */
export type Hidden = string | RegExp | Replacement;

export interface ToolOptions {
  /** The tool's standard input. */
  readonly input?: string;
  /** Sorts the output, for tools that print lines in no fixed order. */
  readonly isSorted?: boolean;
  readonly hides?: readonly Hidden[];
  /** Omits the command from the transcript. */
  readonly isPrivate?: boolean;
}

export interface ToolTarget {
  readonly address: string;
  readonly controllerAddress?: string | undefined;
  /** Waits until the broker has applied the change that a command line has made. */
  readonly settles?: ((line: string) => unknown) | undefined;
}

export const toolsClassPath = (): string => compileJava('harness/java', ['Tools']);

/** For each script, its main class and the position of the server address argument, if any. */
const scripts: Record<string, [mainClass: string, place?: 'first' | 'last']> = {
  'kafka-acls': ['org.apache.kafka.tools.AclCommand', 'first'],
  'kafka-broker-api-versions': ['org.apache.kafka.tools.BrokerApiVersionsCommand', 'first'],
  'kafka-client-metrics': ['org.apache.kafka.tools.ClientMetricsCommand', 'first'],
  'kafka-cluster': ['org.apache.kafka.tools.ClusterTool', 'last'],
  'kafka-configs': ['org.apache.kafka.tools.ConfigCommand', 'first'],
  'kafka-console-consumer': ['org.apache.kafka.tools.consumer.ConsoleConsumer', 'first'],
  'kafka-console-producer': ['org.apache.kafka.tools.ConsoleProducer', 'first'],
  'kafka-console-share-consumer': ['org.apache.kafka.tools.consumer.ConsoleShareConsumer', 'first'],
  'kafka-consumer-groups': ['org.apache.kafka.tools.consumer.group.ConsumerGroupCommand', 'first'],
  'kafka-delegation-tokens': ['org.apache.kafka.tools.DelegationTokenCommand', 'first'],
  'kafka-delete-records': ['org.apache.kafka.tools.DeleteRecordsCommand', 'first'],
  'kafka-dump-log': ['org.apache.kafka.tools.DumpLogSegments'],
  'kafka-features': ['org.apache.kafka.tools.FeatureCommand', 'first'],
  'kafka-get-offsets': ['org.apache.kafka.tools.GetOffsetShell', 'first'],
  'kafka-groups': ['org.apache.kafka.tools.GroupsCommand', 'first'],
  'kafka-leader-election': ['org.apache.kafka.tools.LeaderElectionCommand', 'first'],
  'kafka-metadata-quorum': ['org.apache.kafka.tools.MetadataQuorumCommand', 'first'],
  'kafka-log-dirs': ['org.apache.kafka.tools.LogDirsCommand', 'first'],
  'kafka-reassign-partitions': ['org.apache.kafka.tools.reassign.ReassignPartitionsCommand', 'first'],
  'kafka-share-groups': ['org.apache.kafka.tools.consumer.group.ShareGroupCommand', 'first'],
  'kafka-storage': ['kafka.tools.StorageTool'],
  'kafka-streams-groups': ['org.apache.kafka.tools.streams.StreamsGroupCommand', 'first'],
  'kafka-topics': ['org.apache.kafka.tools.TopicCommand', 'first'],
  'kafka-transactions': ['org.apache.kafka.tools.TransactionsCommand', 'first'],
};

/**
 * The time limit for one tool run. The slowest runs wait for a request timeout, and Kafka clients keep retrying for a
 * minute.
 */
const limitMs = 100_000;

/**
 * @param home a folder for the tools' input files
 * @param names replacements to apply to the transcript, in order
 */
export function startToolbox({
  home = temporaryDirectory('tools'),
  names = [],
}: {
  home?: string;
  names?: readonly Replacement[];
} = {}) {
  const java = startJavaService(toolsClassPath(), 'Tools', [
    `-Dlog4j2.configurationFile=${folder('harness/java/tools.log4j2.properties')}`,
  ]);
  let target: ToolTarget | undefined;
  let transcript: string[] = [];

  const tidy = (text: string): string => {
    let tidied = text.replaceAll(home, '<home>');
    for (const [address, name] of [
      [target?.address, '<server>'],
      [target?.controllerAddress, '<controller>'],
    ] as const) {
      if (address === undefined) continue;
      const [host, port] = address.split(':');
      tidied = tidied.replaceAll(address, name).replaceAll(new RegExp(`${host}\\s+${port}`, 'g'), name);
    }
    return hidden(tidied, names)
      .replace(/(console-consumer|adminclient)-\d+/g, '$1-<n>')
      .replace(/(?<![\w/+-])[A-Za-z0-9_-]{22}(?![\w=+/-])/g, (id) =>
        /[A-Z]/.test(id) && /[\d_-]|[A-Z]{2}/.test(id) ? '<id>' : id,
      )
      .replace(/\b1[6-9]\d{11}\b/g, '<ms>')
      .replace(/(?<=\bConfigs: ).*/, (configs) => configs.split(',').sort().join(','));
  };

  return {
    /** Points the tools at a broker. */
    connect(broker: ToolTarget): void {
      target = broker;
    },

    /** Writes a file for a tool; returns its path. */
    file(name: string, content: string | object, { hides = [] }: Pick<ToolOptions, 'hides'> = {}): string {
      const text = typeof content === 'string' ? content : JSON.stringify(content);
      mkdirSync(home, { recursive: true });
      writeFileSync(join(home, name), text);
      transcript.push(`$ cat <home>/${name}`, ...lines(tidy(text)).map((line) => hidden(line, hides)));
      return join(home, name);
    },

    /** Runs a command line; `{controller}` in it stands for the controller's address. Returns the tool's output. */
    async run(line: string, { input = '', isSorted = false, hides = [], isPrivate = false }: ToolOptions = {}) {
      const [script, ...args] = line.split(' ');
      const [mainClass, place] = scripts[script!]!;
      const own = line.includes('--bootstrap-controller')
        ? args.map((arg) => (arg === '{controller}' ? target?.controllerAddress : arg))
        : withServer(args, place, target?.address ?? '');
      const late = setTimeout(() => java.kill(), limitMs);
      const response = await java.ask([mainClass, Buffer.from(input).toString('base64'), ...own].join('\t'));
      clearTimeout(late);
      await target?.settles?.(line);
      const parts = response.split(' ');
      const code = Number(parts[0]);
      const out = decoded(parts[1]!);
      const err = decoded(parts[2]!);
      if (!isPrivate) {
        const output = [
          ...lines(out).filter((text) => !dependsOnJdk(text)),
          ...lines(err)
            .filter(isSteady)
            .map((text) => `! ${text}`),
        ].map((text) => hidden(tidy(text), hides));
        transcript.push(hidden(`$ ${tidy(line)}`, hides), ...(isSorted ? output.sort() : output));
        if (code !== 0) transcript.push(`exit code ${code}`);
      }
      return { code, out, err };
    },

    /** Adds a scenario's own lines to the transcript. */
    say(lines: readonly string[]): void {
      transcript.push('$ #', ...lines);
    },

    /** The commands and output since the last call. */
    takeTranscript(): string[] {
      const taken = transcript;
      transcript = [];
      return taken;
    },

    end: () => java.end(),
  };
}

function hidden(line: string, hides: readonly Hidden[]): string {
  return hides.reduce<string>((left, each) => {
    const [pattern, by] = Array.isArray(each) ? each : [each, '<…>'];
    // The two calls are different overloads.
    return typeof by === 'string' ? left.replaceAll(pattern, by) : left.replaceAll(pattern, by);
  }, line);
}

function withServer(args: string[], place: 'first' | 'last' | undefined, server: string): string[] {
  if (place === undefined) return args;
  const address = ['--bootstrap-server', server];
  return place === 'first' ? [...address, ...args] : [...args, ...address];
}

function decoded(base64: string): string {
  return base64 === '-' ? '' : Buffer.from(base64, 'base64').toString();
}

/** Splits text into non-empty lines, and strips the trailing whitespace with which the tools pad table rows. */
function lines(text: string): string[] {
  const all = text.split('\n').map((line) => line.trimEnd());
  return all.filter((line) => line !== '');
}

/** Some tools print stack traces to standard output. The JDK's frames, and their number, change between JDK builds. */
function dependsOnJdk(line: string): boolean {
  return /^\s+(at java\.base\/|\.\.\. \d+ more)/.test(line);
}

/**
 * Filters out stack trace frames, as well as the timing-dependent lines that a producer logs while closing after the
 * broker has rejected it.
 */
function isSteady(line: string): boolean {
  return !/^\s+(at |\.\.\. \d+ more)|while aborting transaction when during closing|^Transactional method invoked/.test(
    line,
  );
}
