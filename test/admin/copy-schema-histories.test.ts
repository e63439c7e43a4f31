/**
 * Copies random histories of a schema registry. The expectations come from what the two registries serve, and from a
 * list of what was done in the destination.
 */
import { expect, test } from 'vitest';
import type { SchemaScope } from '../../src/admin/copy/schema-selection.ts';
import { type SchemaSyncPorts, syncSchemas } from '../../src/admin/mirror/schema-sync.ts';
import { guidOf, type Reference } from '../../src/client/schema-content.ts';
import type { SchemaRecord } from '../../src/client/schemas-topic.ts';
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
    [this.log, this.state] = [[], new RegistryState()];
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
    for (const subject of all)
      for (const { references } of this.versions([subject])) for (const each of references) all.add(each.subject);
    return all;
  }

  /** Returns the ID if it is a new one. */
  register(subject: string, schema: string, references: Reference[], idStep: number): number | undefined {
    const [context, content] = [contextOf(subject), { schemaType: 'AVRO', schema, references }];
    const guid = guidOf(content);
    const same = this.state.withGuid(guid).find((each) => contextOf(each.subject) === context);
    const id = same?.id ?? (this.state.highestIds.get(context) ?? 0) + idStep;
    const version = (this.versions([subject]).at(-1)?.version ?? 0) + 1;
    if (context !== '.' && !this.state.contexts.has(context)) this.append([contextRecord(context)]);
    this.append([schemaRecord({ ...content, subject, version, id, guid, deleted: false })]);
    return same === undefined ? id : undefined;
  }
}

/** The first append fails after this share of its records. After an interruption, so does everything else. */
interface Fault {
  readonly share: number;
  readonly interrupts: boolean;
}
const FAILURE = new Error('injected failure');

/** Does what a mirror does, or with a new ledger, what a restore does. */
async function sync(
  from: Registry,
  to: Registry,
  ledger: Set<string>,
  selectsTopic: SchemaScope['selectsTopic'],
  fault?: Fault,
) {
  const copiesTopic = selectsTopic ?? (() => true);
  const scope = { selectsTopic, copiesTopic, isCopy: (identity: string) => ledger.has(identity), copiesMode: false };
  const before = to.log.length;
  let hasFailed = false;
  const ports: SchemaSyncPorts = {
    readSource: async () => from.log,
    async add(select, beforeAppend) {
      if (hasFailed && fault?.interrupts) throw FAILURE;
      const records = await select(to.log);
      if (records.length === 0) return;
      await beforeAppend?.();
      if (fault === undefined || hasFailed) return to.append(records);
      hasFailed = true;
      to.append(records.slice(0, Math.round(records.length * fault.share)));
      throw FAILURE;
    },
    async setCopies(identities) {
      ledger.clear();
      for (const identity of identities) ledger.add(identity);
    },
    run: async (steps) => runToEnd(steps),
  };
  try {
    const { conflict, omission, withheld } = await syncSchemas(ports, scope);
    return { appended: to.log.length - before, problem: conflict?.message ?? omission, withheld };
  } catch (failure) {
    if (failure !== FAILURE) throw failure;
    return undefined;
  }
}

/** Returns the number of syncs without a problem into a registry with subjects of its own. */
async function run(seed: number): Promise<number> {
  const random = seededRandom(seed);
  const chance = (probability: number) => random.float() < probability;
  const pick = <T>(items: readonly T[]) => items[Math.floor(random.float() * items.length)]!;
  const [source, destination, ledger] = [new Registry(), new Registry(), new Set<string>()];
  const selectsTopic = chance(0.5) ? undefined : (topic: string) => topic === 'orders';
  const [isShared, losesTombstones, idStep] = [chance(0.7), chance(0.3), pick([1, 10, 10])];
  const own = new Set<string>();
  const ownSettings = new Map<string, ['CONFIG' | 'MODE', string, unknown]>();
  /** The highest ID of each context that the source was seen to resolve, so that copied messages may have it. */
  const seenIds = new Map<string, number>();
  let sharedSyncs = 0;
  /** Until the sync after an interrupted one, an own record that equals a planned copy counts as that copy. */
  let isInterrupted = false;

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

  const syncAndCheck = async (isRestore: boolean, fault?: Fault) => {
    const ownSubjects = [...destination.withReferences(own)].filter((each) => destination.versions([each]).length > 0);
    for (const subject of ownSubjects) own.add(subject);
    const [ownVersions, settings] = [destination.versions(ownSubjects), settingsOf(destination, ownSubjects)];
    const used = isRestore ? new Set<string>() : ledger;
    const outcome = await sync(source, destination, used, selectsTopic, fault);
    isInterrupted = outcome === undefined && fault!.interrupts;
    expect(destination.versions(ownSubjects), 'own versions').toEqual(ownVersions);
    expect(settingsOf(destination, ownSubjects), 'settings of own subjects').toEqual(settings);
    for (const [type, subject, value] of ownSettings.values())
      expect(destination.setting(type, subject), 'own setting').toBe(value);
    if (isInterrupted) return;
    for (const { subject, id } of source.versions())
      seenIds.set(contextOf(subject), Math.max(id, seenIds.get(contextOf(subject)) ?? 0));
    if (outcome === undefined) return;
    const { problem, withheld } = outcome;
    expect(await sync(source, destination, used, selectsTopic), 'second sync').toEqual({ ...outcome, appended: 0 });
    if (!isShared) expect(problem ?? withheld, 'problem without a cause').toBeUndefined();
    if (problem !== undefined) return;
    if (own.size > 0) sharedSyncs++;
    const selected = [...source.withReferences(SUBJECTS.filter((each) => !selectsTopic || each !== 'pay-value'))];
    /** The versions that an own subject lacks, and those that depend on one. */
    const blocked = new Set(
      source.versions([...own]).filter((each) => !destination.state.version(each.subject, each.version)),
    );
    for (const each of blocked) for (const referrer of source.state.referrersOf(each)) blocked.add(referrer);
    for (const each of source.versions(selected)) {
      const { subject, id, guid } = each;
      const resolved = destination.state.withId(contextOf(subject), id).map((found) => found.guid);
      if (resolved.length > 0 || !blocked.has(each)) expect([...new Set(resolved)], 'schema of an ID').toEqual([guid]);
      else if (!selectsTopic || subject !== 'pay-value') expect(withheld, 'report of a missing ID').toContain(subject);
    }
    if (isRestore) {
      for (const subject of destination.state.subjects()) own.add(subject);
      return;
    }
    const followed = selected.filter((subject) => !own.has(subject));
    const fresh = new Registry();
    await sync(source, fresh, new Set(), selectsTopic);
    const expected = source.versions(followed);
    expect(fresh.versions(followed), 'fresh copy').toEqual(expected);
    // A copy deletes nothing without a tombstone, so it keeps what the source deleted and compacted between two syncs.
    const copied = destination.versions(followed);
    const compared = copied.filter((each) => !losesTombstones || source.state.version(each.subject, each.version));
    expect(compared, 'incremental copy').toEqual(expected.filter((each) => !blocked.has(each)));
    if (isShared || losesTombstones) return;
    for (const copy of [fresh, destination]) {
      expect(settingsOf(copy, followed), 'copied settings').toEqual(settingsOf(source, followed));
      expect(copy.setting('CONFIG', ''), 'global config').toBe(selectsTopic ? undefined : source.setting('CONFIG', ''));
    }
  };

  const restoreAt = isShared && chance(0.5) ? 6 : -1;
  for (let step = 0; step < 60; step++) {
    const [subject, type, roll] = [pick(SUBJECTS), pick(['CONFIG', 'MODE'] as const), random.float()];
    const scope = chance(0.3) ? '' : subject;
    if (step === restoreAt) await syncAndCheck(true);
    else if (roll < 0.32) register(source, subject, idStep);
    else if (roll < 0.56) remove(source, subject);
    else if (roll < 0.58)
      source.append([{ key: JSON.stringify({ keytype: 'CLEAR_SUBJECT', subject, magic: 0 }), value: '{}' }]);
    else if (roll < 0.68) configure(source, type, scope, true);
    // Compaction can revive what CLEAR_SUBJECT has removed, which is a property of the source and not of the copy.
    else if (roll < 0.73 && !source.log.some(({ key }) => key.includes('CLEAR'))) source.compact(!losesTombstones);
    else if (roll < 0.77) destination.compact(false);
    else if (roll < 0.82 && isShared && !isInterrupted) {
      own.add(subject);
      const id = register(destination, subject, 1) ?? Number.POSITIVE_INFINITY;
      expect(id, 'new ID').toBeGreaterThan(seenIds.get(contextOf(subject)) ?? 0);
    } else if (roll < 0.86 && isShared && !isInterrupted && destination.setting(type, scope) === undefined) {
      configure(destination, type, scope, false);
      ownSettings.set(type + scope, [type, scope, destination.setting(type, scope)]);
    } else if (step > restoreAt) {
      const fault = chance(0.3) ? { share: pick([0, 0, 0.5, 1]), interrupts: chance(0.4) } : undefined;
      await syncAndCheck(false, fault);
      // A user may add by hand what a failed sync did not bring.
      for (const each of fault && isShared && !isInterrupted ? SUBJECTS : []) {
        const level = source.setting('CONFIG', each);
        if (level === undefined || destination.setting('CONFIG', each) !== undefined) continue;
        destination.append([subjectRecord('CONFIG', each, { compatibilityLevel: level })]);
        ownSettings.set(`CONFIG${each}`, ['CONFIG', each, level]);
      }
    }
  }
  await syncAndCheck(false);
  return sharedSyncs;
}

async function runSeeds(first: number, count: number): Promise<void> {
  let sharedSyncs = 0;
  for (let seed = first; seed < first + count; seed++) {
    try {
      sharedSyncs += await run(seed);
    } catch (failure) {
      (failure as Error).message = `seed ${seed}: ${(failure as Error).message}`;
      throw failure;
    }
  }
  // A conflict excuses most checks, so it must not be the usual outcome.
  expect(sharedSyncs).toBeGreaterThan(count);
}

test('copies of random histories keep or report every ID, follow the source, and leave own subjects alone', () =>
  runSeeds(1, 120));

test('so do the copies of many more histories', { tags: 'long', timeout: 300_000 }, () => runSeeds(1000, 2000));
