import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatDirectories } from '../../src/broker/metadata/directories/format.ts';
import { metadataVersionLevel } from '../../src/broker/metadata/releases.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { NodeFileSystem } from '../../src/common/platform/files/node-file-system.ts';
import { systemRandom } from '../../src/common/platform/random.ts';

/** Formats a test broker's directory with the feature levels of an older Kafka release. */
export async function directoryOf(release: string, kind: 'standalone' | 'static' = 'standalone'): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  await formatDirectories({
    nodeId: 1,
    logDirs: [directory],
    metadataLogDir: directory,
    quorum: { kind },
    controllerEndpoint: { name: 'CONTROLLER', host: 'localhost', port: 9093 },
    metadataVersion: metadataVersionLevel(release)!,
    features: new Map(),
    scram: [],
    ignoreFormatted: false,
    fs: new NodeFileSystem(),
    clock: new SystemClock(),
    random: systemRandom,
  });
  return directory;
}
