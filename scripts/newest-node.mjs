/**
 * `npm run test:release -- newest-node`: runs the tests that depend on Node's behaviour (sockets, HTTP, buffers, files,
 * worker threads) on the latest Node version, because users may run a newer version than the one used for `npm test`.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ensureInstalled, root } from './common/bootstrap.mjs';

/** Small test files, each covering a part of Node that has changed or may change between versions. */
const tests = [
  'test/broker/behaviour/old-certificates.test.ts',
  'test/broker/behaviour/pooled-memory.test.ts',
  'test/common/collections/kept-copy.test.ts',
  'test/common/collections/shared-channel.test.ts',
  'test/services/http/hostile-clients.test.ts',
  'test/services/http/http.test.ts',
  'test/services/http/late-bodies.test.ts',
  'test/services/http/nested-json.test.ts',
  'test/services/http/other-protocols.test.ts',
  'test/services/http/other-upgrades.test.ts',
  'test/services/http/pipelined.test.ts',
  'test/services/http/rest-hostile.test.ts',
  'test/services/http/search.test.ts',
  'test/broker/log/tail-cache.test.ts',
  'test/broker/network/file-regions.test.ts',
  'test/broker/network/given-memory.test.ts',
  'test/broker/network/other-protocols.test.ts',
  'test/broker/network/server.test.ts',
  'test/broker/network/tls.test.ts',
  'test/common/platform/executor.test.ts',
  'test/common/platform/file-lock.test.ts',
  'test/common/platform/file-systems.test.ts',
  'test/common/platform/free-memory.test.ts',
  'test/common/platform/network.test.ts',
  'test/common/platform/tls-front.test.ts',
  'test/common/platform/v8-flags.test.ts',
  'test/broker/peers/node-connections.test.ts',
  'test/protocol/records/compression.test.ts',
  'test/protocol/records/decoder-isolation.test.ts',
  'test/protocol/records/frame-options.test.ts',
  'test/protocol/records/zstd-stream.test.ts',
  'test/packaging/startup.test.ts',
];

const args = [join(root, 'scripts', 'test.mjs'), ...tests];
ensureInstalled();
await import('./common/typescript.mjs');
const { installNode } = await import('../compat-tests/harness/install.ts');
const { status } = spawnSync(installNode('newest'), args, { cwd: root, stdio: 'inherit' });
process.exitCode = status ?? 1;
