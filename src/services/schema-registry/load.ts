/** The entry point that the HTTP server and the CLI import lazily, so that the registry builds into a single chunk. */

export { LATEST, versionOf, versionsWithId } from './queries.ts';
export { SchemaRegistry } from './registry.ts';
export { configIn, withoutAlias } from './settings.ts';
export { decodeMessages, SchemaValues } from './values.ts';
