/**
 * Dumps the small files in a data directory, such as offset checkpoints and `meta.properties`, which `kafka-dump-log`
 * does not support.
 */
import {
  type EpochEntry,
  type OffsetEntry,
  parseEpochs,
  parseOffsets,
} from '../../broker/log/directories/checkpoint-file.ts';
import {
  LEADER_EPOCH_CHECKPOINT,
  PARTITION_METADATA,
  parsePartitionMetadata,
} from '../../broker/log/directories/file-names.ts';
import { META_PROPERTIES, parseMetaProperties } from '../../broker/metadata/directories/meta-properties.ts';
import { parseQuorumState } from '../../broker/raft/quorum-state.ts';
import { count } from '../../common/text/wording.ts';
import type { Verdict } from './verdict.ts';

export type SmallFileDumper = (bytes: Buffer, path: string) => Generator<string, Verdict>;

const OFFSETS_REMEDY: Readonly<Record<string, string>> = {
  'recovery-point-offset-checkpoint':
    'At startup, the broker logs a warning and treats all offsets as 0, so after a crash every log is fully recovered.',
  'replication-offset-checkpoint':
    'At startup, the broker logs a warning and treats all offsets as 0, so the leaders recompute the high watermarks.',
  'log-start-offset-checkpoint':
    'At startup, the broker logs a warning and treats all offsets as 0, so deleted records may reappear.',
  'cleaner-offset-checkpoint': 'At startup, the broker logs a warning, and all logs are compacted from the beginning.',
};

const dumpers = new Map<string, SmallFileDumper>([
  ...Object.entries(OFFSETS_REMEDY).map(([name, remedy]): [string, SmallFileDumper] => [
    name,
    (bytes, path) => parsed(() => offsetLines(parseOffsets(bytes.toString(), path)), remedy),
  ]),
  [
    LEADER_EPOCH_CHECKPOINT,
    (bytes, path) =>
      parsed(
        () => epochLines(parseEpochs(bytes.toString(), path)),
        'At startup, the broker rebuilds the leader epochs from the batches in the log.',
      ),
  ],
  [
    PARTITION_METADATA,
    (bytes, path) =>
      parsed(() => {
        const topicId = parsePartitionMetadata(bytes.toString(), path);
        return { lines: [`version: 0 topicId: ${topicId ?? 'none'}`], content: 'a topic ID' };
      }, 'At startup, the broker rewrites this file with the topic ID from the cluster metadata.'),
  ],
  [
    META_PROPERTIES,
    (bytes, path) =>
      parsed(() => {
        const { clusterId, nodeId, directoryId } = parseMetaProperties(bytes.toString('latin1'), path);
        const line = `version: 1 clusterId: ${clusterId} nodeId: ${nodeId} directoryId: ${directoryId ?? 'none'}`;
        return { lines: [line], content: 'a formatted directory' };
      }, 'The broker refuses to start with this directory.'),
  ],
  [
    'quorum-state',
    (bytes) =>
      parsed(() => {
        const { leaderEpoch, leaderId, votedId, votedDirectoryId } = parseQuorumState(bytes.toString());
        const line = `leaderEpoch: ${leaderEpoch} leaderId: ${leaderId} votedId: ${votedId}`;
        return { lines: [`${line} votedDirectoryId: ${votedDirectoryId}`], content: 'a quorum state' };
      }, 'The node refuses to start with this file.'),
  ],
  [
    '.kafka_cleanshutdown',
    (bytes) =>
      parsed(() => cleanShutdown(bytes.toString()), 'At startup, the broker still treats the shutdown as clean.'),
  ],
]);

export function smallFileDumper(name: string): SmallFileDumper | undefined {
  return dumpers.get(name);
}

interface Parsed {
  readonly lines: readonly string[];
  readonly content: string;
}

/**
 * Runs `parse` and reports a parse error as a fault in the file. The error message already names the offending line or
 * value.
 */
function* parsed(parse: () => Parsed, remedy: string): Generator<string, Verdict> {
  let result: Parsed;
  try {
    result = parse();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return { faults: [{ what: error.message }], content: '', remedy };
  }
  yield* result.lines;
  return { faults: [], content: result.content };
}

function offsetLines(entries: readonly OffsetEntry[]): Parsed {
  const lines = entries.map(
    ({ topic, partition, offset }) => `topic: ${topic} partition: ${partition} offset: ${offset}`,
  );
  return { lines, content: count(entries.length, 'offset') };
}

function epochLines(entries: readonly EpochEntry[]): Parsed {
  const lines = entries.map(({ epoch, startOffset }) => `epoch: ${epoch} startOffset: ${startOffset}`);
  return { lines, content: count(entries.length, 'epoch') };
}

/** Dumps a clean shutdown marker. Before Kafka 4.0 the file was empty, so it may have no broker epoch. */
function cleanShutdown(text: string): Parsed {
  const content = 'a clean shutdown marker';
  if (text.trim() === '') return { lines: ['no broker epoch'], content };
  const json: unknown = JSON.parse(text);
  if (typeof json !== 'object' || json === null || !('brokerEpoch' in json)) throw new TypeError('no brokerEpoch');
  const version = 'version' in json ? json.version : 'none';
  return { lines: [`version: ${String(version)} brokerEpoch: ${String(json.brokerEpoch)}`], content };
}
