/** A MirrorMaker 2 process in dedicated mode that replicates between two clusters in both directions. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type JavaProcess, jarsOf, startJavaProcess } from '../../harness/java/jvm.ts';

/**
 * @param clusters the addresses of the two clusters, by alias
 * @param settings additional lines for mm2.properties
 */
export function startMirrorMaker(clusters: Record<string, string>, settings: string[]): JavaProcess {
  const folder = temporaryDirectory('mirror-maker');
  const properties = join(folder, 'mm2.properties');
  const aliases = Object.keys(clusters);
  const [one, other] = aliases;
  const lines = [
    `clusters=${aliases.join(',')}`,
    ...aliases.map((alias) => `${alias}.bootstrap.servers=${clusters[alias]}`),
    ...aliases.map((alias) => `${alias}.offset.flush.interval.ms=500`),
    `${one}->${other}.enabled=true`,
    `${other}->${one}.enabled=true`,
    'replication.factor=1',
    ...['offset-syncs', 'checkpoints', 'heartbeats'].map((what) => `${what}.topic.replication.factor=1`),
    ...['config', 'offset', 'status'].map((what) => `${what}.storage.replication.factor=1`),
    'plugin.discovery=service_load',
    ...settings,
  ];
  writeFileSync(properties, `${lines.join('\n')}\n`);
  return startJavaProcess(jarsOf('clients/connect/pom.xml'), 'org.apache.kafka.connect.mirror.MirrorMaker', [
    properties,
  ]);
}
