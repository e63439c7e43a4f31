/** The entry point that the HTTP server and the CLI import lazily, so that the registry builds into a single chunk. */

export { SchemaRegistry } from './registry.ts';
export { decodeMessages, SchemaValues } from './values.ts';
