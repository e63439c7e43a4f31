/**
 * Imported lazily by the HTTP server and the CLI when they first need schemas. A single module yields a single build
 * chunk.
 */

export { SchemaRegistry } from './registry.ts';
export { decodeMessages, SchemaValues } from './values.ts';
