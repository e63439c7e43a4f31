/**
 * Intentional differences between what the tools print when run against Samsa and against Apache Kafka. Each entry
 * names a command and describes the output expected with Samsa.
 */
import { readFileSync } from 'node:fs';
import { root } from '../../../scripts/common/project.mjs';

interface KnownDifference {
  readonly command: RegExp;
  /** Turns Apache Kafka's output into Samsa's. */
  samsa(block: string[]): string[];
  readonly why: string;
}

/** The keys of the APIs that docs/reference/support.md lists as not yet supported. */
const notYet = new Set(
  [...readFileSync(`${root}/docs/reference/support.md`, 'utf8').matchAll(/^\| (\d+) \| \w+ \| not yet \|/gm)].map(
    ([, key]) => key,
  ),
);

/** Defines a known difference in wording, by replacing Kafka's message in the expected output with Samsa's. */
const sentence = (command: RegExp, kafka: string, samsa: string, why: string): KnownDifference => ({
  command,
  samsa: (block) => block.map((line) => line.replace(kafka, samsa)),
  why,
});

const withoutAssignmentInterval = (line: string) =>
  line
    .replace(/(?<=(consumer|share|streams)\.assignment\.interval\.ms=)1000/g, '0')
    .replace(/(?<=streams\.initial\.rebalance\.delay\.ms=)3000/g, '0');

export const knownDifferences: KnownDifference[] = [
  sentence(
    /kafka-console-producer --topic (configured|by-default)/,
    'The request included a message larger than the max message size the server will accept.',
    'The record batch size in the append to <…> bytes which exceeds the maximum configured value of <…>.',
    'Kafka only logs the numbers; Samsa returns them.',
  ),
  sentence(
    /--add-config log\.cleaner\.threads=0/,
    '/ by zero',
    'Dynamic thread count update validation failed for log.cleaner.threads=0, value should be at least 1',
    'Kafka fails on a division before it reaches its own error message.',
  ),
  {
    command: /--add-config (log\.cleaner|num\.io)\.(threads|dedupe)/,
    samsa: (block) =>
      block.map((line) =>
        line
          .replace(
            /Invalid value org\.apache\.kafka\.common\.config\.ConfigException: (.*) for configuration Invalid.*/,
            '$1',
          )
          .replace(
            /Log cleaner threads cannot be increased to more than/,
            'Dynamic thread count update validation failed for log.cleaner.threads=3, value should not be greater than',
          )
          .replace(
            /requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread/,
            'log.cleaner.dedupe.buffer.size=1048576 must be above 1 MiB for each of log.cleaner.threads (1)',
          ),
      ),
    why: 'Kafka wraps its messages in a generic one; Samsa names the values.',
  },
  {
    command: /--group readers --describe --all/,
    samsa: (block) => block.map(withoutAssignmentInterval),
    why: 'Consumer groups of Samsa are assigned without a delay (ADR 0072).',
  },
  {
    command: /--broker 1 --describe --all/,
    samsa: (block) =>
      block.map((line) =>
        withoutAssignmentInterval(line)
          .replace(
            /(?<=^ {2}controller\.listener\.names=.*)}$/,
            ', DEFAULT_CONFIG:controller.listener.names=CONTROLLER}',
          )
          .replace(
            'DEFAULT_CONFIG:group.initial.rebalance.delay.ms=3000',
            'DEFAULT_CONFIG:group.initial.rebalance.delay.ms=0',
          )
          .replace('DEFAULT_CONFIG:listeners=PLAINTEXT://:9092', 'DEFAULT_CONFIG:listeners=PLAINTEXT://localhost:9092')
          .replace(/(?<=log\.dir=)\/tmp\/kafka-logs/g, './samsa-data')
          .replace(/(?<=metadata\.max\.idle\.interval\.ms=)500/g, '0')
          .replace(/(?<=node\.id=1 .*)(?<=STATIC_BROKER_CONFIG:node\.id=1)}/, ', DEFAULT_CONFIG:node.id=1}')
          .replace(
            /(?<=STATIC_BROKER_CONFIG:process\.roles=broker,controller)}/,
            ', DEFAULT_CONFIG:process.roles=broker,controller}',
          ),
      ),
    why: 'the defaults that docs/reference/configuration.md lists as other than Kafka’s; all else is the same, key by key.',
  },
  {
    command: /--add-config listener\.name\.ssl/,
    samsa: (block) =>
      block.map((line) =>
        line
          .replace(/Invalid value org\S+ConfigException: (?=Validation of dynamic)/, '')
          .replace(/org\S+ConfigException: (?=Keystore)/, ''),
      ),
    why: 'Kafka wraps its messages in the names of Java exceptions.',
  },
  {
    command: /kafka-broker-api-versions/,
    samsa: (block) =>
      block.map((line) => {
        const [, api, key, comma = ''] = /^(\s+\w+\((\d+)\)): .*?(,)?$/.exec(line) ?? [];
        return notYet.has(key) ? `${api}: UNSUPPORTED${comma}` : line;
      }),
    why: 'What docs/reference/support.md says is not served yet.',
  },
];
