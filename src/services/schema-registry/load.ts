/**
 * The registry's entry point, which the HTTP server and the CLI import lazily. Having a single entry point lets the
 * bundler put the whole registry in one chunk.
 */

export { deleteSubject, deleteVersion } from './deletions.ts';
export { checkChoice, saveChoice } from './plain-schemas.ts';
export { LATEST, versionOf, versionsWithId } from './queries.ts';
export { SchemaRegistry } from './registry.ts';
export { isSchemaFile, readSchemaFiles } from './schema-files.ts';
export { configIn, updateConfig } from './settings.ts';
export { withoutAlias } from './store/state.ts';
export { SchemaValues } from './values.ts';
