/**
 * Imported lazily by the HTTP server and the CLI when they first need schemas. A single module yields a single build
 * chunk.
 */
export { decodeMessages } from './decoded-messages.ts';
export { SchemaRegistry } from './registry.ts';
export { SchemaValues } from './values.ts';
