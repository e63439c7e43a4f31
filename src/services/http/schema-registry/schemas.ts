/** Routes under `/schemas` and `/contexts`. */

import { rulesOf } from '../../../client/schemas/schema-content.ts';
import { deleteContext } from '../../schema-registry/deletions.ts';
import { RegistryError } from '../../schema-registry/errors.ts';
import { filtered, sorted, versionsWithId } from '../../schema-registry/queries.ts';
import type { SchemaVersion } from '../../schema-registry/store/records.ts';
import type { RegistryState } from '../../schema-registry/store/state.ts';
import { contextOf, prefixMatcher, splitSubject } from '../../schema-registry/subjects.ts';
import { SCHEMA_TYPES } from '../../schema-registry/tasks.ts';
import type { HttpContext } from '../context.ts';
import { type AddRoute, type Call, shownVersion } from './call.ts';
import { prefixOf } from './subjects.ts';

/** A list is serialized one item per step, and an item has all the aliases of its subject. */
const MAX_ALIAS_CHARS = 4 * 1024 * 1024;

export function schemaRoutes(route: AddRoute, { schemaLookedUp }: Pick<HttpContext, 'schemaLookedUp'>): void {
  const byId = (call: Call) => schemaOf(call, (isFound) => schemaLookedUp(Number(call.param('id')), isFound));
  route('GET /schemas', listSchemas);
  route('GET /schemas/types', () => SCHEMA_TYPES);
  route('GET /schemas/ids/:id', byId);
  route('GET /schemas/ids/:id/schema', async (call) => Buffer.from((await byId(call)).schema));
  route('GET /schemas/ids/:id/subjects', (call) => {
    const listed = new Set<string>();
    return usesOf(call, ({ subject }) => (listed.size < listed.add(subject).size ? subject : undefined));
  });
  route('GET /schemas/ids/:id/versions', (call) => usesOf(call, ({ subject, version }) => ({ subject, version })));
  route('GET /schemas/guids/:guid', (call) => schemaOf(call));
  route('GET /schemas/guids/:guid/ids', async (call) => {
    const ids = new Map(found(call, await call.read()).map(({ subject, id }) => [contextOf(subject), id]));
    return [...ids].map(([context, id]) => ({ context, id }));
  });
  route('GET /contexts', async (call) => {
    const all = await call.run(sorted((await call.read()).allContexts()));
    return call.page(all, (each) => (each.startsWith(call.query('contextPrefix') ?? '') ? each : undefined));
  });
  route('DELETE /contexts/:context', (call) => call.change((state) => deleteContext(state, call.context)));
}

/**
 * Lists schemas. Unlike `/subjects`, this covers only the default context, unless the subject prefix selects other
 * contexts.
 */
async function listSchemas(call: Call) {
  const state = await call.read();
  const hasPrefix = prefixMatcher(prefixOf(call, ''));
  const ruleType = call.query('ruleType');
  function* versions(): Generator<object | undefined> {
    for (const subject of yield* sorted(state.subjects())) {
      yield;
      const aliases = call.flag('aliases') ? yield* filtered(yield* sorted(state.aliasesOf(subject)), hasPrefix) : [];
      if (aliases.reduce((sum, { length }) => sum + length, 0) > MAX_ALIAS_CHARS) {
        const why = `The aliases of ${subject} exceed ${MAX_ALIAS_CHARS} characters; select fewer with subjectPrefix`;
        throw new RegistryError('INVALID_REQUEST', why);
      }
      if (!hasPrefix(subject) && aliases.length === 0) continue;
      const all = state.versions(subject, call.flag('deleted'));
      for (const each of call.flag('latestOnly') ? all.slice(-1) : all) {
        const isListed = !ruleType || rulesOf(each.ruleSet).some(({ type }) => type === ruleType);
        yield isListed ? Object.assign(shownVersion(each), aliases.length > 0 && { aliases }) : undefined;
      }
    }
  }
  return call.page(versions(), (each) => each);
}

function matching(call: Call, state: RegistryState): readonly SchemaVersion[] {
  if (call.param('guid') !== '') return state.withGuid(call.param('guid'));
  return versionsWithId(state, Number(call.param('id')), call.qualified(call.query('subject') ?? ''));
}

function found(call: Call, state: RegistryState): readonly SchemaVersion[] {
  const versions = matching(call, state);
  if (versions.length > 0) return versions;
  throw new RegistryError('SCHEMA_NOT_FOUND', `Schema ${call.param('id') || call.param('guid')} not found`);
}

async function schemaOf(call: Call, onLookup?: (isFound: boolean) => void) {
  // A schema ID always refers to the same schema, so stale state is acceptable. This keeps consumers working while the
  // `_schemas` topic has no leader.
  const state = await call.read((older) => matching(call, older).length > 0);
  onLookup?.(matching(call, state).length > 0);
  const all = found(call, state);
  const subject = call.query('subject');
  const { name } = splitSubject(subject ?? '');
  const named = all.filter((each) => splitSubject(each.subject).name === name);
  const candidates = named.length > 0 ? named : all;
  const stored = candidates.findLast(({ deleted }) => !deleted) ?? candidates[0]!;
  const { id: _id, ...shown } = await call.shown(state, stored);
  const maxId = call.flag('fetchMaxId') ? state.highestIds.get(contextOf(stored.subject)) : undefined;
  // An ID may belong to several subjects, so Confluent's registry returns a subject only if the request specifies one.
  const isNamed = subject !== undefined || call.hasContext;
  return { ...shown, ...(!isNamed && { subject: undefined, version: undefined }), maxId };
}

async function usesOf(call: Call, show: (version: SchemaVersion) => unknown) {
  return call.page(found(call, await call.read()), (each) =>
    !each.deleted || call.flag('deleted') ? show(each) : undefined,
  );
}
