/** The table that decides what recovery does about each fault in a log. `docs/maintainers/storage.md` explains it. */

export type LogFault =
  /** An invalid batch that is followed by valid ones. */
  | 'invalid batch'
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

export interface Evidence {
  /** Whether no write at this offset can have been lost: it was flushed, or the page cache has survived. */
  readonly isFlushed: boolean;
  /**
   * Whether the offset is known to be committed. Only set for the metadata log, which must never lose such a record.
   */
  readonly isCommitted: boolean;
  /** Whether the log is useless with a hole, as the metadata log is. */
  readonly refusesHoles: boolean;
}

const TABLE: Readonly<Record<LogFault, { readonly flushed: Remedy; readonly unflushed: Remedy }>> = {
  'invalid batch': { flushed: 'hole', unflushed: 'truncate' },
  gap: { flushed: 'hole', unflushed: 'truncate' },
  'missing segment': { flushed: 'hole', unflushed: 'hole' },
  'torn tail': { flushed: 'truncate', unflushed: 'truncate' },
  'invalid tail': { flushed: 'hole', unflushed: 'truncate' },
  'short tail': { flushed: 'hole', unflushed: 'hole' },
};

export function remedyFor(fault: LogFault, { isFlushed, isCommitted, refusesHoles }: Evidence): Remedy {
  const remedy = TABLE[fault][isFlushed ? 'flushed' : 'unflushed'];
  return isCommitted || (refusesHoles && remedy === 'hole') ? 'refuse' : remedy;
}
