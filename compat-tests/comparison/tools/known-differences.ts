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
    'a batch for <…> bytes, but max.message.bytes is <…>; send less at once, or raise the limit',
    'Kafka only logs the numbers; Samsa returns them.',
  ),
  {
    command: /kafka-share-groups .*--delete-offsets/,
    samsa: (block) =>
      block.map((line) =>
        line
          .replace('The group is not empty.', 'share group crew still has members; stop them first')
          .replace('There is no offset information to delete.', 'the group has no offsets in topic jobs')
          .replace('This server does not host this topic-partition.', 'there is no topic missing'),
      ),
    why: 'The tool prints these error messages without their exceptions.',
  },
  {
    command: /(--broker-defaults|--entity-type brokers) --describe$/,
    samsa: (block) => block.filter((line) => !line.startsWith('  min.insync.replicas=1 ')),
    why: 'A tool that wrote this default back would turn it into a choice (ADR 0061).',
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
    command: /kafka-broker-api-versions/,
    samsa: (block) =>
      block.map((line) => {
        const [, api, key, comma = ''] = /^(\s+\w+\((\d+)\)): .*?(,)?$/.exec(line) ?? [];
        return notYet.has(key) ? `${api}: UNSUPPORTED${comma}` : line;
      }),
    why: 'What docs/reference/support.md says is not served yet.',
  },
];
