/**
 * State that can be read as of the last committed record, and reverted to it. A registry holds snapshots, each
 * identified by a log offset. Structures keep the versions of each entry that a snapshot still needs. Writes cost one
 * version per entry per snapshot. Reverting or dropping snapshots takes time proportional to the writes that they
 * cover.
 */

/** A log offset. It also identifies the state that results from applying all records before that offset. */
export type Offset = number;

/** Pass this as the offset to read the latest state, including uncommitted changes. */
export const LATEST: Offset = Number.POSITIVE_INFINITY;

const BEFORE_ALL: Offset = Number.NEGATIVE_INFINITY;

/**
 * One version of an entry's value. It applies to every snapshot taken after offset `since`, until a newer version
 * supersedes it.
 */
interface Version<T> {
  readonly since: Offset;
  value: T;
  older: Version<T> | undefined;
}

/** Callbacks that the registry invokes on a structure for each modified entry. */
interface Revertible<K> {
  /** Removes the entry's versions that were written after snapshot `offset`. */
  revert(key: K, offset: Offset): void;
  /** Removes the versions of the entry that are needed only by snapshots older than `offset`. */
  forget(key: K, offset: Offset): void;
}

interface Snapshot {
  readonly offset: Offset;
  /** Entries written after this snapshot and before the next one. */
  written: { readonly structure: Revertible<never>; readonly key: never }[];
}

/** Tracks the entries written after each snapshot, so that all structures can be reverted or pruned together. */
export class SnapshotRegistry {
  /** The snapshots, in ascending order of offset. */
  #snapshots: Snapshot[] = [];

  get size(): number {
    return this.#snapshots.length;
  }

  /** The offset of the latest snapshot. Each newly written version is tagged with this offset. */
  get newest(): Offset {
    return this.#snapshots.at(-1)?.offset ?? BEFORE_ALL;
  }

  get oldest(): Offset {
    return this.#snapshots[0]?.offset ?? BEFORE_ALL;
  }

  /** Takes a snapshot for `offset`. Does nothing if the latest one has the same offset. Offsets must not decrease. */
  snapshot(offset: Offset): void {
    if (offset === this.newest) return;
    if (offset < this.newest) {
      throw new RangeError(`snapshot ${offset} is older than the latest snapshot ${this.newest}`);
    }
    this.#snapshots.push({ offset, written: [] });
  }

  /** Returns the offset of the latest snapshot at or below `offset`. */
  floor(offset: Offset): Offset | undefined {
    return this.#snapshots.findLast((snapshot) => snapshot.offset <= offset)?.offset;
  }

  /** Reverts all structures to snapshot `offset`, and keeps that snapshot. */
  revertTo(offset: Offset): void {
    const at = this.#snapshots.findIndex((snapshot) => snapshot.offset === offset);
    if (at < 0) throw new RangeError(`no snapshot ${offset} to revert to`);
    for (const { written } of this.#snapshots.slice(at)) {
      for (const { structure, key } of written) structure.revert(key, offset);
    }
    this.#snapshots = this.#snapshots.slice(0, at + 1);
    this.#snapshots[at]!.written = [];
  }

  /** Removes all snapshots before `offset`. A snapshot must exist at `offset`. */
  forgetBefore(offset: Offset): void {
    const at = this.#snapshots.findIndex((snapshot) => snapshot.offset === offset);
    if (at < 0) throw new RangeError(`no snapshot ${offset} to keep`);
    for (const { written } of this.#snapshots.slice(0, at)) {
      for (const { structure, key } of written) structure.forget(key, offset);
    }
    this.#snapshots = this.#snapshots.slice(at);
  }

  /**
   * Records that an entry was modified. Timeline structures call this the first time that `key` is written after the
   * latest snapshot.
   */
  noteWrite<K>(structure: Revertible<K>, key: K): void {
    this.#snapshots.at(-1)?.written.push({ structure, key } as Snapshot['written'][number]);
  }
}

function versionAt<T>(newest: Version<T> | undefined, offset: Offset): Version<T> | undefined {
  let version = newest;
  while (version !== undefined && version.since >= offset) version = version.older;
  return version;
}

/** A value that keeps its earlier versions, so that it can be read at, or reverted to, a snapshot. */
export class TimelineValue<T> implements Revertible<undefined> {
  readonly #registry: SnapshotRegistry;
  #newest: Version<T>;

  constructor(registry: SnapshotRegistry, initial: T) {
    this.#registry = registry;
    this.#newest = { since: BEFORE_ALL, value: initial, older: undefined };
  }

  get(at: Offset = LATEST): T {
    const version = versionAt(this.#newest, at);
    if (version === undefined) throw new RangeError(`the state at offset ${at} is no longer stored`);
    return version.value;
  }

  set(value: T): void {
    const since = this.#registry.newest;
    if (this.#newest.since === since) {
      this.#newest.value = value;
      return;
    }
    this.#newest = { since, value, older: this.#newest };
    this.#registry.noteWrite(this, undefined);
  }

  revert(_key: undefined, offset: Offset): void {
    this.#newest = versionAt(this.#newest, offset) ?? this.#newest;
  }

  forget(_key: undefined, offset: Offset): void {
    const kept = versionAt(this.#newest, offset);
    if (kept !== undefined) kept.older = undefined;
  }
}

type OnChange<V> = (before: V | undefined, after: V | undefined) => void;

/**
 * A map that keeps earlier versions of its entries, so that it can be read at, or reverted to, a snapshot. Values
 * cannot be `undefined`, because that marks a missing entry.
 */
export class TimelineMap<K, V extends NonNullable<unknown>> implements Revertible<K> {
  readonly #registry: SnapshotRegistry;
  readonly #newest = new Map<K, Version<V | undefined>>();
  readonly #onChange: OnChange<V> | undefined;
  /** The latest number of entries. `#newest` also has deleted ones, for as long as a snapshot needs them. */
  #size = 0;

  /** @param onChange called when the latest value of an entry is written or reverted */
  constructor(registry: SnapshotRegistry, onChange?: OnChange<V>) {
    this.#registry = registry;
    this.#onChange = onChange;
  }

  get size(): number {
    return this.#size;
  }

  get(key: K, at: Offset = LATEST): V | undefined {
    return versionAt(this.#newest.get(key), at)?.value;
  }

  has(key: K, at: Offset = LATEST): boolean {
    return this.get(key, at) !== undefined;
  }

  isEmpty(at: Offset = LATEST): boolean {
    return at === LATEST ? this.#size === 0 : this.entries(at).next().done === true;
  }

  *entries(at: Offset = LATEST): Generator<[K, V]> {
    for (const [key, newest] of this.#newest) {
      const value = versionAt(newest, at)?.value;
      if (value !== undefined) yield [key, value];
    }
  }

  *keys(at: Offset = LATEST): Generator<K> {
    for (const [key] of this.entries(at)) yield key;
  }

  *values(at: Offset = LATEST): Generator<V> {
    for (const [, value] of this.entries(at)) yield value;
  }

  set(key: K, value: V): void {
    this.#write(key, value);
  }

  delete(key: K): void {
    if (this.has(key)) this.#write(key, undefined);
  }

  #write(key: K, value: V | undefined): void {
    const since = this.#registry.newest;
    const newest = this.#newest.get(key);
    this.#changed(newest?.value, value);
    if (newest?.since === since) {
      newest.value = value;
      if (value === undefined && newest.older === undefined) this.#newest.delete(key);
      return;
    }
    this.#newest.set(key, { since, value, older: newest });
    this.#registry.noteWrite(this, key);
  }

  #changed(before: V | undefined, after: V | undefined): void {
    this.#size += Number(after !== undefined) - Number(before !== undefined);
    this.#onChange?.(before, after);
  }

  revert(key: K, offset: Offset): void {
    const newest = this.#newest.get(key);
    const kept = versionAt(newest, offset);
    this.#changed(newest?.value, kept?.value);
    if (kept === undefined) this.#newest.delete(key);
    else this.#newest.set(key, kept);
  }

  forget(key: K, offset: Offset): void {
    const newest = this.#newest.get(key);
    const kept = versionAt(newest, offset);
    if (kept === undefined) return;
    kept.older = undefined;
    if (kept === newest && kept.value === undefined) this.#newest.delete(key);
  }
}
