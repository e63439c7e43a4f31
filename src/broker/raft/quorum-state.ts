/**
 * The `quorum-state` file stores a node's epoch, vote and leader. Each change is persisted before the node acts on it,
 * so that even after a crash, a node never votes twice or becomes leader twice in the same epoch.
 */
import { join } from 'node:path';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { NO_DIRECTORY } from './replica-key.ts';

export const QUORUM_STATE_FILE = 'quorum-state';

export interface QuorumState {
  readonly leaderEpoch: number;
  /** The ID of the leader in this epoch, or −1 if it is unknown. */
  readonly leaderId: number;
  /** The ID of the candidate that the node voted for, or −1 if it has not voted in this epoch. */
  readonly votedId: number;
  readonly votedDirectoryId: string;
}

export const initialQuorumState: QuorumState = {
  leaderEpoch: 0,
  leaderId: -1,
  votedId: -1,
  votedDirectoryId: NO_DIRECTORY,
};

/**
 * The file format depends on kraft.version. At level 0, the voters are static and listed in the file; at level 1, they
 * are stored in the log.
 */
export type QuorumStateForm =
  { readonly kraftVersion: 0; readonly voters: readonly number[] } | { readonly kraftVersion: 1 };

/** The message is for one of several voters. Other nodes need no stored vote, and start without the file. */
export class CorruptQuorumStateError extends Error {
  override readonly name = 'CorruptQuorumStateError';
  readonly code = 'CORRUPT_QUORUM_STATE';
  readonly path: string;

  constructor(path: string, cause: unknown) {
    super(
      `${path} is corrupt, so this controller could vote twice in one election. It holds no metadata. Wait until the ` +
        `other controllers have a leader, or stop them all; then remove ${path} and start again`,
      { cause },
    );
    this.path = path;
  }
}

/** Storage for the quorum state. Production code uses a file, and tests use an in-memory implementation. */
export interface QuorumStateStore {
  /** Returns the stored state, or undefined if none has been written yet. May throw `CorruptQuorumStateError`. */
  read(): QuorumState | undefined;
  write(state: QuorumState, form: QuorumStateForm): Promise<void>;
}

export function quorumStateFile(fs: FileSystem, directory: string): QuorumStateStore {
  const path = join(directory, QUORUM_STATE_FILE);
  return {
    read() {
      const data = fs.startup.readFile(path);
      if (data === null) return undefined;
      try {
        return parseQuorumState(data.toString('utf8'));
      } catch (failure) {
        throw new CorruptQuorumStateError(path, failure);
      }
    },
    write: (state, form) => fs.replaceFile(path, formatQuorumState(state, form)),
  };
}

/** Parses the contents of a `quorum-state` file. Exported for tests. */
export function parseQuorumState(text: string): QuorumState {
  const json: unknown = JSON.parse(text);
  if (typeof json !== 'object' || json === null) throw new Error('not a JSON object');
  const members = new Map<string, unknown>(Object.entries(json));
  const number = (name: string): number => {
    const member = members.get(name);
    if (typeof member !== 'number' || member !== (member | 0)) throw new Error(`${name} is not a 32-bit integer`);
    return member;
  };
  const version = number('data_version');
  if (version !== 0 && version !== 1) throw new Error(`data_version is ${version}; it must be 0 or 1`);
  const votedDirectoryId = members.get('votedDirectoryId');
  return {
    leaderEpoch: number('leaderEpoch'),
    leaderId: number('leaderId'),
    votedId: number('votedId'),
    votedDirectoryId: typeof votedDirectoryId === 'string' ? votedDirectoryId : NO_DIRECTORY,
  };
}

/**
 * The static voters listed in the file. Undefined if the file is missing or invalid, or if the voters are stored in the
 * log.
 */
export function rememberedVoters(fs: FileSystem, directory: string): readonly number[] | undefined {
  const text = fs.startup.readFile(join(directory, QUORUM_STATE_FILE))?.toString('utf8') ?? '';
  const [, entries] = /"currentVoters":\[(.*?)\]/.exec(text) ?? [];
  return entries?.match(/\d+/g)?.map(Number);
}

/**
 * Serializes the quorum state, using the same field names and order as Kafka's `QuorumStateData`. Exported for tests.
 */
export function formatQuorumState(state: QuorumState, form: QuorumStateForm): string {
  const { leaderId, leaderEpoch, votedId, votedDirectoryId } = state;
  if (form.kraftVersion === 1) {
    return JSON.stringify({ leaderId, leaderEpoch, votedId, votedDirectoryId, data_version: 1 });
  }
  const currentVoters = form.voters.map((voterId) => ({ voterId }));
  const applied = { appliedOffset: 0, currentVoters, data_version: 0 };
  return JSON.stringify({ clusterId: '', leaderId, leaderEpoch, votedId, ...applied });
}
