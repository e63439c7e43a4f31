/** The paths of the schema registry. The HTTP server needs them before it has loaded the registry. */

/**
 * The roots of the API of Confluent's registry, including those that Samsa has no routes for. Clients probe some of
 * those, and do without them only if the 404 has the registry's format.
 */
const ROOTS = [
  'associations',
  'compatibility',
  'config',
  'contexts',
  'dek-registry',
  'exporters',
  'mode',
  'schemas',
  'subjects',
  'v1/metadata',
] as const;

/** A route such as `GET /subjects`. Only the registry's own listener serves `GET /`. */
export type RegistryRoute = 'GET /' | `${'GET' | 'POST' | 'PUT' | 'DELETE'} /${(typeof ROOTS)[number]}${string}`;

export const REGISTRY_PATH = new RegExp(`^/(${ROOTS.join('|')})([/?]|$)`);
