/**
 * Restricts module resolution to the directory into which the single executable unpacked this script. This is a
 * security measure: the loaders of native libraries probe for packages that are not installed, Node looks for a missing
 * package in the `node_modules` of every parent directory, and any user can create `/tmp/node_modules`. Modules loaded
 * from elsewhere, such as a monitoring agent in NODE_OPTIONS, resolve their imports as usual.
 */
const modules = require('node:module');
const { sep } = require('node:path');
const { pathToFileURL } = require('node:url');
const threads = require('node:worker_threads');

const directory = pathToFileURL(__dirname + sep).href;

modules.registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    const isOutside = resolved.url.startsWith('file:') && !resolved.url.startsWith(directory);
    if (!isOutside || !context.parentURL?.startsWith(directory)) return resolved;
    const message = `Cannot find module '${specifier}' in ${__dirname}; refusing to load ${resolved.url}`;
    throw Object.assign(new Error(message), { code: 'MODULE_NOT_FOUND' });
  },
});

// Module hooks apply only to the thread that registers them, so make every worker thread preload this script.
threads.Worker = class Worker extends threads.Worker {
  /**
   * @param {string | URL} file
   * @param {import('node:worker_threads').WorkerOptions} options
   */
  constructor(file, options = {}) {
    super(file, { ...options, execArgv: ['--require', __filename, ...(options.execArgv ?? [])] });
  }
};
modules.syncBuiltinESMExports();
