/**
 * Kafka's checkpoint files consist of a version, a count and one entry per line. They store either the offsets of many
 * logs (such as `recovery-point-offset-checkpoint`) or the epochs of one log (`leader-epoch-checkpoint`).
 * The format has no checksum, yet one corrupt digit in a log start offset would hide records permanently. Samsa
 * therefore adds a final entry to offset checkpoints, with an illegal topic name and the checksum in place of the
 * offset. Apache Kafka ignores that entry.
 */
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';

const VERSION = '0';
const CHECKSUM = '#crc32c 0 ';

export interface OffsetEntry extends TopicPartition {
  readonly offset: number;
}

export interface EpochEntry {
  readonly epoch: number;
  readonly startOffset: number;
}

/** Thrown when a checkpoint file is malformed. The message says where the error was found. */
export class CheckpointError extends Error {
  readonly code = 'MALFORMED_CHECKPOINT';
  override readonly name = 'CheckpointError';
}

export function formatOffsets(entries: readonly OffsetEntry[]): string {
  const lines = entries.map(({ topic, partition, offset }) => `${topic} ${partition} ${offset}`);
  return format(lines.length === 0 ? [] : [...lines, CHECKSUM + checksumOf(lines)]);
}

/** Parses an offset checkpoint. A file without a checksum is accepted, because Apache Kafka does not write one. */
export function parseOffsets(text: string, path: string): OffsetEntry[] {
  const lines = text.trimEnd().split('\n').slice(2);
  const last = lines.at(-1) ?? '';
  const hasChecksum = last.startsWith(CHECKSUM);
  if (hasChecksum && last !== CHECKSUM + checksumOf(lines.slice(0, -1))) {
    throw new CheckpointError(`${path}: checksum mismatch`);
  }
  const entries = parse(text, path, /^(\S+) (\d+) (-?\d+)$/, ([topic, partition, offset]) => ({
    topic: topic!,
    partition: Number(partition),
    offset: Number(offset),
  }));
  return hasChecksum ? entries.slice(0, -1) : entries;
}

/** Whether Apache Kafka wrote this offset checkpoint, which then has entries but no checksum. */
export function isKafkasCheckpoint(text: string): boolean {
  const entries = text.trimEnd().split('\n').slice(2);
  return entries.length > 0 && entries.every((line) => /^[\w.-]+ \d+ -?\d+\r?$/.test(line));
}

function checksumOf(lines: readonly string[]): number {
  return crc32c(Buffer.from(lines.join('\n')));
}

export function formatEpochs(entries: readonly EpochEntry[]): string {
  return format(entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`));
}

export function parseEpochs(text: string, path: string): EpochEntry[] {
  // The file has no checksum, and its last offset would still be a number without its last digits.
  if (text !== '' && !text.endsWith('\n')) throw new CheckpointError(`${path}: the last line is incomplete`);
  return parse(text, path, /^(\d+) (\d+)$/, ([epoch, startOffset]) => ({
    epoch: Number(epoch),
    startOffset: Number(startOffset),
  }));
}

function format(lines: readonly string[]): string {
  return `${[VERSION, String(lines.length), ...lines].join('\n')}\n`;
}

/** Apache Kafka creates these files empty and writes them later. An empty file has no entries. */
function parse<T>(text: string, path: string, pattern: RegExp, entry: (fields: string[]) => T): T[] {
  if (text === '') return [];
  const lines = text.trimEnd().split('\n');
  if (lines[0]?.trim() !== VERSION) throw new CheckpointError(`${path}: unsupported version "${lines[0]}"; expected 0`);
  const count = Number(lines[1]);
  const rest = lines.slice(2);
  if (count !== rest.length) {
    throw new CheckpointError(`${path}: line 2 declares ${lines[1]} entries, but ${rest.length} follow`);
  }
  return rest.map((line, index) => {
    const match = pattern.exec(line.trimEnd());
    if (match === null) throw new CheckpointError(`${path}: line ${index + 3} is malformed: "${line}"`);
    return entry(match.slice(1));
  });
}
