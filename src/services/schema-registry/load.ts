/**
 * The registry's entry point, which the HTTP server and the CLI import lazily. Having a single entry point lets the
 * bundler put the whole registry in one chunk.
 */

export { LATEST, versionOf, versionsWithId } from './queries.ts';
export { SchemaRegistry } from './registry.ts';
export { configIn, withoutAlias } from './settings.ts';
export { decodeMessages, SchemaValues } from './values.ts';
