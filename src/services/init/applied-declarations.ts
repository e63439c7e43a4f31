/**
 * Remembers which declarations a cluster has had, so that a missing resource that an operator has removed can be told
 * from one that is new in the file (ADR 0105). A cluster-wide config holds a short hash of each.
 */
import { createHash } from 'node:crypto';
import { AlterConfigOp } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { ALL_BROKERS } from '../../admin/excluded-brokers.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/resources/configs.ts';

export const INIT_APPLIED = 'samsa.init.applied';

const HASH_CHARS = 8;
/** A config value has at most 32,767 bytes. */
const MAX_HASHES = Math.floor(32_767 / (HASH_CHARS + 1));

/** A kind of declaration and its names. Anyone who may describe configs sees the hash, so it must have no secret. */
type Identity = readonly (string | number)[];

export class AppliedDeclarations {
  readonly #stored: ReadonlySet<string>;
  readonly #current = new Set<string>();

  constructor(stored = '') {
    this.#stored = new Set(stored.split(','));
  }

  /** Whether an earlier start has applied the declaration. */
  has(identity: Identity): boolean {
    return this.#stored.has(hashOf(identity));
  }

  add(identity: Identity): void {
    this.#current.add(hashOf(identity));
  }

  /** Stores the added declarations. Those of other files stay, because another broker may still start with one. */
  async save(cluster: Cluster): Promise<void> {
    const added = [...this.#current].filter((hash) => !this.#stored.has(hash));
    if (added.length === 0) return;

    const write = (configOperation: number, hashes: readonly string[]) =>
      alterConfigs(cluster, ALL_BROKERS, [{ name: INIT_APPLIED, value: hashes.join(), configOperation }]);
    if (added.length <= MAX_HASHES) {
      try {
        return await write(AlterConfigOp.APPEND, added);
      } catch (failure) {
        // The list is full, or the controller is of another release, and does not know that it is a list.
        if (!(failure instanceof KafkaError && failure.error === 'INVALID_CONFIG')) throw failure;
      }
    }

    const all = new Set([...this.#current, ...this.#stored]);
    all.delete('');
    await write(AlterConfigOp.SET, [...all].slice(0, MAX_HASHES));
    if (this.#current.size <= MAX_HASHES) return;
    throw new KafkaError('INVALID_CONFIG', `${INIT_APPLIED} holds only ${MAX_HASHES} of ${this.#current.size}`);
  }
}

function hashOf(identity: Identity): string {
  return createHash('sha256').update(JSON.stringify(identity)).digest('base64').slice(0, HASH_CHARS);
}
