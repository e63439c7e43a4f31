/**
 * Copies random histories of a schema registry. The expectations come from what the two registries serve, and from a
 * list of what was done in the destination.
 */
import { expect, test } from 'vitest';
import { type SchemaScope, selectSchemas } from '../../src/admin/copy/schema-selection.ts';
import { guidOf, type Reference } from '../../src/client/schemas/schema-content.ts';
import type { SchemaRecord } from '../../src/client/schemas/schemas-topic.ts';
import { seededRandom } from '../../src/common/platform/random.ts';
import { runToEnd } from '../../src/common/platform/workers/executor.ts';
import { deleteSubject, deleteVersion } from '../../src/services/schema-registry/deletions.ts';
import { RegistryError } from '../../src/services/schema-registry/errors.ts';
import {
  contextRecord,
  schemaRecord,
  subjectKey,
  subjectRecord,
} from '../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../src/services/schema-registry/store/state.ts';
import { contextOf } from '../../src/services/schema-registry/subjects.ts';
import { copied, snapshotOf } from '../support/schemas.ts';

const SUBJECTS = ['orders-value', 'orders-value', 'pay-value', 'common', ':.x:orders-key'];

class Registry {
  log: SchemaRecord[] = [];
  state = new RegistryState();

  append(records: readonly SchemaRecord[]): void {
    this.log.push(...records);
    for (const record of records) this.state.apply(record, 0);
  }

  /** Compacts the topic, and restarts the registry. */
  compact(keepsTombstones: boolean): void {
    const last = new Map(this.log.map((record) => [record.key, record]));
    const kept = this.log.filter((record) => last.get(record.key) === record && (keepsTombstones || record.value));
    this.log = [];
    this.state = new RegistryState();
    this.append(kept);
  }

  versions(subjects = this.state.subjects()) {
    return subjects.flatMap((subject) => this.state.versions(subject, true));
  }

  setting(type: 'CONFIG' | 'MODE', subject: string) {
    return type === 'MODE' ? this.state.modes.get(subject) : this.state.configs.get(subject)?.compatibilityLevel;
  }

  /** Returns the subjects, and those that they refer to. */
  withReferences(subjects: Iterable<string>): Set<string> {
    const all = new Set(subjects);
    for (const subject of all) {
      for (const { references } of this.versions([subject])) for (const each of references) all.add(each.subject);
    }
    return all;
  }

  /** Returns the ID if it is a new one. */
  register(subject: string, schema: string, references: Reference[], idStep: number): number | undefined {
    const context = contextOf(subject);
    const content = { schemaType: 'AVRO', schema, references };
    const guid = guidOf(content);
    const same = this.state.withGuid(guid).find((each) => contextOf(each.subject) === context);
    const id = same?.id ?? (this.state.highestIds.get(context) ?? 0) + idStep;
    const version = (this.versions([subject]).at(-1)?.version ?? 0) + 1;
    if (context !== '.' && !this.state.contexts.has(context)) this.append([contextRecord(context)]);
    this.append([schemaRecord({ ...content, subject, version, id, guid, deleted: false })]);
    return same === undefined ? id : undefined;
  }
}

/** Does what a mirror or a restore does. With a `share` below 1, it is interrupted after that share of its records. */
function sync(from: Registry, to: Registry, scope: Pick<SchemaScope, 'mode' | 'selectsTopic'>, share = 1) {
  const options = { ...scope, origin: 'source', maxRecordBytes: 10_000 };
  const { records, skipped, omission } = selectSchemas(snapshotOf(from.log), snapshotOf(to.log), options);
  to.append(records.slice(0, Math.round(records.length * share)).map((record) => copied(record, 'source')));
  return { appended: records.length, problem: skipped ?? omission };
}

/** Returns the number of syncs whose result was compared with the source. */
function run(seed: number): number {
  const random = seededRandom(seed);
  const chance = (probability: number) => random.float() < probability;
  const pick = <T>(items: readonly T[]) => items[Math.floor(random.float() * items.length)]!;
  const source = new Registry();
  const destination = new Registry();
  const selectsTopic = chance(0.5) ? undefined : (topic: string) => topic === 'orders';
  const isShared = chance(0.4);
  const losesTombstones = chance(0.3);
  const idStep = pick([1, 10, 10]);
  /** The subjects and version numbers that were registered in the destination. */
  const own: [subject: string, version: number][] = [];
  const ownSettings = new Map<string, ['CONFIG' | 'MODE', string, unknown]>();
  /** The highest ID of each context that the source was seen to resolve, so that copied messages may have it. */
  const seenIds = new Map<string, number>();
  let comparedSyncs = 0;

  const register = (registry: Registry, subject: string, step: number) => {
    const others = registry.versions().filter((each) => each.subject !== subject && contextOf(each.subject) === '.');
    const target = contextOf(subject) === '.' && chance(0.2) ? pick(others) : undefined;
    const references = target ? [{ name: 'r', subject: target.subject, version: target.version }] : [];
    return registry.register(subject, pick(['"int"', '"long"', '"string"', '"bytes"']), references, step);
  };
  const remove = (registry: Registry, subject: string) => {
    const version = chance(0.4) ? pick(registry.versions([subject]))?.version : undefined;
    for (const isPermanent of pick([[false], [true], [false, true]])) {
      try {
        const { state } = registry;
        const { records } = version
          ? runToEnd(deleteVersion(state, subject, version, isPermanent))
          : runToEnd(deleteSubject(state, subject, isPermanent));
        registry.append(records);
      } catch (failure) {
        if (!(failure instanceof RegistryError)) throw failure;
      }
    }
  };
  const configure = (registry: Registry, type: 'CONFIG' | 'MODE', subject: string, mayDelete: boolean) => {
    const value =
      type === 'MODE' ? { mode: pick(['READWRITE', 'IMPORT']) } : { compatibilityLevel: pick(['FULL', 'NONE']) };
    const isDeletion = mayDelete && chance(0.3);
    registry.append([
      isDeletion ? { key: subjectKey(type, subject), value: null } : subjectRecord(type, subject, value),
    ]);
  };
  const settingsOf = (registry: Registry, subjects: string[]) =>
    subjects.map((subject) => [registry.setting('CONFIG', subject), registry.setting('MODE', subject)]);

  const syncAndCheck = (mode: 'mirror' | 'restore', share = 1) => {
    const ownVersions = () => own.map(([subject, version]) => destination.state.version(subject, version));
    const before = ownVersions();
    const outcome = sync(source, destination, { mode, selectsTopic }, share);
    expect(ownVersions(), 'own versions').toEqual(before);
    for (const [type, subject, value] of ownSettings.values()) {
      expect(destination.setting(type, subject), 'own setting').toBe(value);
    }
    if (share < 1) return;
    for (const { subject, id } of source.versions()) {
      seenIds.set(contextOf(subject), Math.max(id, seenIds.get(contextOf(subject)) ?? 0));
    }
    expect(sync(source, destination, { mode, selectsTopic }), 'second sync').toEqual({ ...outcome, appended: 0 });
    if (own.length === 0) expect(outcome.problem, 'problem without a cause').toBeUndefined();
    if (outcome.problem !== undefined) return;
    const selected = [...source.withReferences(SUBJECTS.filter((each) => !selectsTopic || each !== 'pay-value'))];
    for (const { subject, id, guid } of source.versions(selected)) {
      const resolved = destination.state.withId(contextOf(subject), id).map((found) => found.guid);
      expect([...new Set(resolved)], 'schema of an ID').toEqual([guid]);
    }
    if (own.length > 0) return;
    comparedSyncs++;
    const fresh = new Registry();
    sync(source, fresh, { mode, selectsTopic });
    const expected = source.versions(selected);
    expect(fresh.versions(selected), 'fresh copy').toEqual(expected);
    // A copy deletes nothing without a tombstone, so it keeps what the source deleted and compacted between two syncs.
    const copies = destination.versions(selected);
    const compared = copies.filter((each) => !losesTombstones || source.state.version(each.subject, each.version));
    expect(compared, 'incremental copy').toEqual(expected);
    if (isShared || losesTombstones) return;
    for (const copy of [fresh, destination]) {
      expect(settingsOf(copy, selected), 'copied settings').toEqual(settingsOf(source, selected));
      expect(copy.setting('CONFIG', ''), 'global config').toBe(selectsTopic ? undefined : source.setting('CONFIG', ''));
    }
  };

  const restoreAt = chance(0.5) ? 6 : -1;
  for (let step = 0; step < 60; step++) {
    const subject = pick(SUBJECTS);
    const type = pick(['CONFIG', 'MODE'] as const);
    const roll = random.float();
    const scope = chance(0.3) ? '' : subject;
    if (step === restoreAt) {
      syncAndCheck('restore');
    } else if (roll < 0.32) {
      register(source, subject, idStep);
    } else if (roll < 0.56) {
      remove(source, subject);
    } else if (roll < 0.58) {
      source.append([{ key: JSON.stringify({ keytype: 'CLEAR_SUBJECT', subject, magic: 0 }), value: '{}' }]);
    } else if (roll < 0.68) {
      configure(source, type, scope, true);
    }
    // Compaction can revive what CLEAR_SUBJECT has removed, which is a property of the source and not of the copy.
    else if (roll < 0.73 && !source.log.some(({ key }) => key.includes('CLEAR'))) {
      source.compact(!losesTombstones);
    } else if (roll < 0.77) {
      destination.compact(false);
    } else if (roll < 0.82 && isShared) {
      const id = register(destination, subject, 1) ?? Number.POSITIVE_INFINITY;
      own.push([subject, destination.versions([subject]).at(-1)!.version]);
      expect(id, 'new ID').toBeGreaterThan(seenIds.get(contextOf(subject)) ?? 0);
    } else if (roll < 0.86 && isShared && destination.setting(type, scope) === undefined) {
      configure(destination, type, scope, false);
      ownSettings.set(type + scope, [type, scope, destination.setting(type, scope)]);
    } else if (step > restoreAt) {
      syncAndCheck('mirror', chance(0.3) ? pick([0, 0.5]) : 1);
    }
  }
  syncAndCheck('mirror');
  return comparedSyncs;
}

function runSeeds(first: number, count: number): void {
  let comparedSyncs = 0;
  for (let seed = first; seed < first + count; seed++) {
    try {
      comparedSyncs += run(seed);
    } catch (failure) {
      (failure as Error).message = `seed ${seed}: ${(failure as Error).message}`;
      throw failure;
    }
  }
  // An own schema excuses most checks, so it must not be the usual outcome.
  expect(comparedSyncs).toBeGreaterThan(3 * count);
}

test('copies of random histories keep or report every ID, follow the source, and leave own subjects alone', () =>
  runSeeds(1, 120));

test.each(Array.from({ length: 10 }, (_, at) => 1000 + 200 * at))(
  'so do the copies of 200 more histories, from seed %i',
  { tags: 'long' },
  (first) => runSeeds(first, 200),
);
