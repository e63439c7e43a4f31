import { createHash } from 'node:crypto';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs, describeConfigs } from '../../client/resources/configs.ts';
import { ledgerPrefix } from '../../common/config/mirror-keys.ts';
import { mapInSlices } from '../copy/limits.ts';
import { ALL_BROKERS } from '../excluded-brokers.ts';

/** A hash has 72 bits, so that a source cannot craft an item that collides with one of this cluster's own. */
const HASH_CHARS = 12;
/** A config value has at most 32,767 bytes. */
const HASHES_PER_CONFIG = 2000;

/**
 * Lists the ACLs, group offsets and group configs that a mirror has created, so that it can tell them
 * from this cluster's own after a restart (ADR 0094). The list is stored as hashes in cluster-wide broker configs. An
 * entry is added before its item is created, and removed after the item is deleted. Each `add` or `remove` can rewrite
 * the whole list, so batch the items.
 */
export class Ledger {
  readonly #cluster: Cluster;
  readonly #prefix: string;
  #hashes: ReadonlySet<string>;
  /** The value of each config; undefined if a failed write has left it unknown. */
  #stored: (string | undefined)[] = [];

  /** @param configs the cluster-wide broker configs */
  constructor(cluster: Cluster, mirror: string, configs: ReadonlyMap<string, string>) {
    this.#cluster = cluster;
    this.#prefix = ledgerPrefix(mirror);
    for (let at = 0; configs.has(this.#prefix + at); at++) this.#stored.push(configs.get(this.#prefix + at));
    this.#hashes = new Set(
      this.#stored.flatMap((value) => value!.split(',')).filter((hash) => hash.length === HASH_CHARS),
    );
  }

  has(item: string): boolean {
    return this.#hashes.has(hashOf(item));
  }

  async add(items: Iterable<string>): Promise<void> {
    const added = new Set((await mapInSlices(this.#cluster, items, hashOf)).filter((hash) => !this.#hashes.has(hash)));
    // After a failed write, the stored list may lack entries.
    if (added.size > 0 || this.#stored.includes(undefined)) await this.#store([...this.#hashes, ...added]);
  }

  async remove(items: Iterable<string>): Promise<void> {
    const removed = new Set(await mapInSlices(this.#cluster, items, hashOf));
    if (removed.size > 0) await this.#store([...this.#hashes].filter((hash) => !removed.has(hash)));
  }

  async #store(hashes: readonly string[]): Promise<void> {
    const length = Math.max(this.#stored.length, Math.ceil(hashes.length / HASHES_PER_CONFIG));
    const values = Array.from(
      { length },
      (_, at) => hashes.slice(at * HASHES_PER_CONFIG, (at + 1) * HASHES_PER_CONFIG).join() || 'empty',
    );
    const changes = values.flatMap((value, at) =>
      value === this.#stored[at] ? [] : [{ name: this.#prefix + at, value }],
    );
    this.#stored = values.map(() => undefined);
    await this.#cluster.retrying(() => alterConfigs(this.#cluster, ALL_BROKERS, changes));
    this.#stored = values;
    this.#hashes = new Set(hashes);
  }
}

/** Deletes the ledger of a promoted mirror, whose copies now belong to this cluster. */
export function deleteLedger(cluster: Cluster, mirror: string): Promise<void> {
  return cluster.retrying(async () => {
    const removals = (await describeConfigs(cluster, ALL_BROKERS))
      .filter(({ name }) => name.startsWith(ledgerPrefix(mirror)))
      .map(({ name }) => ({ name, value: null }));
    if (removals.length > 0) await alterConfigs(cluster, ALL_BROKERS, removals);
  });
}

function hashOf(item: string): string {
  return createHash('sha256').update(item).digest('base64url').slice(0, HASH_CHARS);
}
