/** Routes under `/subjects` and `/compatibility`. */

import { integerKey } from '../../../common/collections/safe-keys.ts';
import { deleteSubject, deleteVersion } from '../../schema-registry/deletions.ts';
import { RegistryError } from '../../schema-registry/errors.ts';
import {
  filtered,
  inAllContexts,
  LATEST,
  newestFirst,
  parseVersion,
  sorted,
  versionOf,
  versionsOf,
} from '../../schema-registry/queries.ts';
import type { SchemaVersion } from '../../schema-registry/store/records.ts';
import type { RegistryState } from '../../schema-registry/store/state.ts';
import { prefixMatcher } from '../../schema-registry/subjects.ts';
import { type AddRoute, type Call, readOnly, shownVersion } from './call.ts';

export function subjectRoutes(route: AddRoute): void {
  route('GET /subjects', async (call) => {
    const state = await call.read();
    const isListed = (subject: string): boolean =>
      state.versions(subject).length > 0 ? !call.flag('deletedOnly') : call.flag('deleted') || call.flag('deletedOnly');
    const hasPrefix = prefixMatcher(prefixOf(call, ':*:'));
    const all = await call.run(sorted(state.subjects()));
    return call.page(all, (subject) => (hasPrefix(subject) && isListed(subject) ? subject : undefined));
  });

  route('POST /subjects/:subject', async (call) => {
    const state = await call.read();
    return call.shown(state, await call.registry.lookUp(state, call.schemaRequest, call.flag('deleted')));
  });

  route('DELETE /subjects/:subject', (call) =>
    call.change((state) => deleteSubject(state, call.subjectIn(state), call.flag('permanent'))),
  );

  route('GET /subjects/:subject/metadata', async (call) => {
    const state = await call.read();
    const keys = call.queries('key');
    const values = call.queries('value');
    const matches = ({ metadata }: SchemaVersion) =>
      keys.every((key, at) => metadata?.properties?.[key] === values[at]);

    const versions = versionsOf(state, call.subjectIn(state), call.flag('deleted'));
    const [found] = await call.run(filtered(newestFirst(versions), matches, 1));
    if (found === undefined) {
      throw new RegistryError('SCHEMA_NOT_FOUND', 'No version of the subject has these metadata properties');
    }
    return call.shown(state, found);
  });

  versionRoutes(route);

  route('POST /compatibility/subjects/:subject/versions', (call) => compatibility(call));
  route('POST /compatibility/subjects/:subject/versions/:version', (call) =>
    compatibility(call, parseVersion(call.param('version'))),
  );
}

function versionRoutes(route: AddRoute): void {
  route('GET /subjects/:subject/versions', async (call) => {
    const state = await call.read();
    const isOnlyDeleted = call.flag('deletedOnly');
    const isNegative = call.flag('deletedAsNegative');
    const all = versionsOf(state, call.subjectIn(state), call.flag('deleted') || isOnlyDeleted || isNegative);
    return call.page(all, ({ version, deleted }) => {
      if (deleted) return isNegative ? -version : version;
      return isOnlyDeleted ? undefined : version;
    });
  });

  route('POST /subjects/:subject/versions', async (call) => {
    const { id, version, guid, schemaType, references, metadata, ruleSet, schema } = await register(call);
    return { id, version, guid, schemaType, references, metadata, ruleSet, schema };
  });

  route('GET /subjects/:subject/versions/:version', async (call) => call.shown(...(await versionIn(call))));

  route('GET /subjects/:subject/versions/:version/schema', async (call) =>
    Buffer.from((await call.shown(...(await versionIn(call)))).schema),
  );

  route('GET /subjects/:subject/versions/:version/referencedby', async (call) => {
    const [state, stored] = await versionIn(call, true);
    const referrers = state.referrersOf(stored).filter(({ deleted }) => !deleted || call.flag('deleted'));
    return call.page(
      Array.from(new Set(referrers.map(({ id }) => integerKey(id))), Number).sort((a, b) => a - b),
      Number,
    );
  });

  route('DELETE /subjects/:subject/versions/:version', (call) => {
    const version = parseVersion(call.param('version'));
    return call.change((state) => deleteVersion(state, call.subjectIn(state), version, call.flag('permanent')));
  });
}

/**
 * Returns the subject prefix that the request filters by.
 * @param fallback the prefix to use if the request specifies neither a prefix nor a context
 */
export function prefixOf(call: Call, fallback: string): string {
  return call.qualified(call.query('subjectPrefix') ?? (call.hasContext ? '' : fallback));
}

async function register(call: Call) {
  const { registry, schemaRequest } = call;
  const stored = call.isReadOnly
    ? await registry.registered(await call.read(), schemaRequest)
    : await registry.register(call.cluster, schemaRequest, () => call.checkMayWrite());
  if (stored === undefined) throw readOnly();
  return call.query('format') === undefined ? shownVersion(stored) : call.shown(await call.read(), stored);
}

async function versionIn(call: Call, withDeleted = call.flag('deleted')): Promise<[RegistryState, SchemaVersion]> {
  const version = parseVersion(call.param('version'));
  const state = await call.read();
  const own = call.subjectIn(state);
  const hasIt = (subject: string): boolean =>
    state.versions(subject, withDeleted).some((each) => version === LATEST || each.version === version);
  const [subject = own] = hasIt(own) ? [] : await call.run(filtered(inAllContexts(state, own), hasIt, 1));
  return [state, versionOf(state, subject, version, withDeleted)];
}

async function compatibility(call: Call, version?: number) {
  const isVerbose = call.flag('verbose');
  const messages = await call.registry
    .check(await call.read(), call.schemaRequest, version)
    .catch((failure: unknown) => {
      if (isVerbose && failure instanceof RegistryError && failure.code === 'INVALID_SCHEMA') return [failure.message];
      throw failure;
    });
  return { is_compatible: messages.length === 0, messages: isVerbose ? messages : undefined };
}
