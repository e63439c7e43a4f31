/**
 * Importing this module, also with `node --import`, lets the TypeScript of the suites and benchmarks import the built
 * package by its name. Node finds that name only through the nearest package.json, and their folders have their own.
 */
import { registerHooks } from 'node:module';

const OWN_PACKAGE = /^samsa-kafka(\/\w+)?$/;

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier, OWN_PACKAGE.test(specifier) ? { ...context, parentURL: import.meta.url } : context),
});
