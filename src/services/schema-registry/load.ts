/** What HTTP and the command line import when they first need schemas. One module makes one file of the build. */
export { decodeMessages } from './decoded-messages.ts';
export { SchemaRegistry } from './registry.ts';
export { SchemaValues } from './values.ts';
