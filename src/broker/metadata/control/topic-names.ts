/** Checks the names of new topics against the existing ones. */

import { KafkaError } from '../../../../protocol/errors.ts';
import { RESOLVED_TOPIC_SUFFIX } from '../../../../protocol/samsa/dead-letters.ts';
import { RETRY_TOPIC_PREFIX } from '../../../../protocol/samsa/scheduling.ts';
import { METADATA_TOPIC } from '../../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { systemTopicNames } from '../../../common/config/system-topics.ts';

const COLLIDING = /[._]/;

/**
 * Finds topics whose names differ only in the use of '.' versus '_'. Such topics collide because their metrics would
 * have the same names.
 */
export class CollidingNames {
  readonly #existing: ReadonlyMap<string, unknown>;
  /** Normalized topic names, grouped by length. Built lazily and cached, so that each name is normalized only once. */
  readonly #unified = new Map<number, ReadonlyMap<string, string>>();

  /** @param existing the existing topics, keyed by name */
  constructor(existing: ReadonlyMap<string, unknown>) {
    this.#existing = existing;
  }

  find(name: string): string | undefined {
    if (!COLLIDING.test(name) || isNamedBySamsa(name)) return undefined;
    const unified = getOrInsert(this.#unified, name.length, () => {
      const alike = [...this.#existing.keys()].filter((other) => other.length === name.length);
      return new Map(alike.map((other) => [other.replaceAll('.', '_'), other]));
    });
    return unified.get(name.replaceAll('.', '_'));
  }
}

/** Users cannot choose another name for these topics, so another user's topic must not block them. */
function isNamedBySamsa(name: string): boolean {
  return (
    name.startsWith(RETRY_TOPIC_PREFIX) ||
    name.endsWith(RESOLVED_TOPIC_SUFFIX) ||
    [...systemTopicNames()].includes(name)
  );
}

/** Rejects topics whose names differ only in case, because they would share a directory on a case-insensitive disk. */
export class CaseTwins {
  /** Topic names, keyed by their lower-case form. */
  readonly #names = new Map<string, string>();

  /** The names of the system topics are always taken, because these topics are created on first use. */
  constructor(existing: Iterable<string>) {
    for (const name of [...existing, METADATA_TOPIC, ...systemTopicNames()]) this.add(name);
  }

  add(name: string): void {
    this.#names.set(name.toLowerCase(), name);
  }

  /** Throws INVALID_TOPIC_EXCEPTION if the name has a twin. */
  check(name: string): void {
    const twin = this.#names.get(name.toLowerCase()) ?? name;
    if (twin === name) return;
    throw new KafkaError(
      'INVALID_TOPIC_EXCEPTION',
      `The names of '${name}' and the existing topic '${twin}' differ only in case, ` +
        `and the log directory is on a case-insensitive disk. Use '${twin}', or choose another name.`,
    );
  }
}
