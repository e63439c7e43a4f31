import type { Cluster } from '../../client/cluster.ts';
import type { SchemaRegistry } from '../schema-registry/registry.ts';
import { updateConfig } from '../schema-registry/settings.ts';
import type { DeclaredSchema } from './declarations.ts';

/**
 * Registers a schema, unless its subject already has or once had this version number; registering a deleted version
 * again would bring it back as the latest version.
 * @param version the 1-based position of the schema among those declared for its subject
 * @param wasApplied whether an earlier start has found the version. A permanent deletion leaves no trace in the registry.
 */
export async function registerIfMissing(
  registry: SchemaRegistry,
  cluster: Cluster,
  { subject, schemaType, schema, references, compatibility }: DeclaredSchema,
  version: number,
  wasApplied: boolean,
): Promise<'done' | 'different' | 'removed'> {
  const request = { subject, schemaType, schema, references, owner: 'init', force: false, normalize: false };
  const state = await registry.store.read(cluster);
  if ((state.versions(subject, true).at(-1)?.version ?? 0) >= version) {
    const isLive = state.versions(subject).some((each) => each.version === version);
    const isSame = !isLive || (await registry.registered(state, request).catch(() => undefined)) !== undefined;
    return isSame ? 'done' : 'different';
  }
  if (wasApplied) return 'removed';

  if (compatibility !== undefined) {
    await registry.store.change(cluster, (current) =>
      current.configs.get(subject)?.compatibilityLevel === undefined
        ? updateConfig(current, subject, { compatibility })
        : { records: [], result: {} },
    );
  }
  await registry.register(cluster, request);
  return 'done';
}
