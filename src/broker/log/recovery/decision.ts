/** The table that decides what recovery does about each fault in a log. `docs/maintainers/storage.md` explains it. */
import type { Evidence } from './evidence.ts';

export type LogFault =
  /** An invalid batch that is followed by valid ones. */
  | 'invalid batch'
  /** The same, but with the zeros that a lost write leaves. */
  | 'unwritten batch'
  /** A segment ends in the middle of a batch, although a later one exists. */
  | 'torn segment'
  /** Offsets that no segment has, although a later segment exists. */
  | 'gap'
  /** A segment that the manifest lists is missing or too short, and is not among the oldest (see `MissingHead`). */
  | 'missing segment'
  /** The log ends in a batch that was only partly written. */
  | 'torn tail'
  /** The log ends in a complete but invalid batch. */
  | 'invalid tail'
  /** The log ends before an offset that it is known to have stored, or before a segment that the manifest lists. */
  | 'short tail';

export type Remedy =
  /** Ends the log at the fault, as Apache Kafka does. */
  | 'truncate'
  /** Keeps everything else, and records the lost offsets as a hole (see `Holes`). */
  | 'hole'
  /** Fails to load the log, and changes nothing. */
  | 'refuse';

type Row = readonly [flushed: Remedy, durable: Remedy, buffered: Remedy, flushedMetadata: Remedy, metadata: Remedy];

/**
 * Durable logs and the metadata log flush every write, but store their offsets only every few seconds. So a fault that
 * no lost write can cause is damage even above `flushedBelow`. Only the metadata log starts a segment while the previous
 * one is still being flushed, and it is useless with a hole.
 */
// biome-ignore format: a table
const TABLE: Readonly<Record<LogFault, Row>> = {
  //                  flushed     durable     buffered    flushed metadata, other metadata
  'invalid batch':   ['hole',     'hole',     'truncate', 'refuse',   'refuse'],
  'unwritten batch': ['hole',     'truncate', 'truncate', 'refuse',   'truncate'],
  'torn segment':    ['hole',     'hole',     'truncate', 'refuse',   'truncate'],
  gap:               ['hole',     'truncate', 'truncate', 'refuse',   'truncate'],
  'missing segment': ['hole',     'hole',     'hole',     'refuse',   'refuse'],
  'torn tail':       ['truncate', 'truncate', 'truncate', 'truncate', 'truncate'],
  'invalid tail':    ['hole',     'truncate', 'truncate', 'refuse',   'truncate'],
  'short tail':      ['hole',     'hole',     'hole',     'refuse',   'refuse'],
};

/** @param lastOffset the last offset that the fault affects, if it is known */
export function remedyFor(fault: LogFault, evidence: Evidence, offset: number, lastOffset = offset): Remedy {
  if (offset < evidence.committedBelow) return 'refuse';
  const [flushed, durable, buffered, flushedMetadata, metadata] = TABLE[fault];
  if (lastOffset >= evidence.flushedBelow) return { durable, buffered, metadata }[evidence.log];
  return evidence.log === 'metadata' ? flushedMetadata : flushed;
}
