/** Runs kafka-dump-log and kafka-metadata-shell on the metadata files left by the earlier scenarios. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { featureRelease, folder } from '../../../harness/install.ts';
import { kafkaJars, quickJvm } from '../../../harness/java/jvm.ts';
import { run, say } from '../transcripts.ts';

export function metadataFileScenarios(logDirs: string[]): void {
  test('kafka-dump-log --cluster-metadata-decoder: clean on the log and every snapshot', async () => {
    const { logs, snapshots } = files(logDirs);
    assert.ok(snapshots.length > 1, 'there are snapshots besides the first');
    for (const path of [...logs, ...snapshots]) {
      const { code, out, err } = await run(
        `kafka-dump-log --cluster-metadata-decoder --skip-record-metadata --files ${path}`,
        { isPrivate: true },
      );
      assert.deepEqual([code, err], [0, ''], path);
      assert.ok(!/isvalid: false|invalid|Could not|skipping/i.test(out), path);
      for (const line of out.split('\n')) {
        if (line.startsWith('| ')) assert.match(line, /^\| payload: \{"type":"[A-Z_]+"/);
      }
    }
  });

  test('kafka-dump-log: the types of what the scenarios changed', async () => {
    const { logs, snapshots } = files(logDirs);
    const types = new Set<string>();
    for (const path of [...logs, ...snapshots]) {
      const { out } = await run(`kafka-dump-log --cluster-metadata-decoder --files ${path}`, { isPrivate: true });
      for (const [, type] of out.matchAll(/"type":"([A-Z_]+)"/g)) types.add(type!);
    }
    // Ignore NO_OP records in the comparison, because Samsa does not write them while it has no followers.
    types.delete('NO_OP_RECORD');
    say([...types].sort());
  });

  test('kafka-metadata-shell: on the newest snapshot and on the log', async () => {
    const { logs, snapshots } = files(logDirs);
    for (const path of [snapshots.at(-1)!, logs[0]!]) {
      shows(path, 'find /', [
        /^\/image\/topics\/byName\/orders\/0$/m,
        /^\/image\/configs\/TOPIC:configured\/segment\.bytes$/m,
        /^\/image\/scram\/SCRAM-SHA-256\/bob$/m,
        /^\/image\/cluster\/brokers\/1$/m,
      ]);
    }
    shows(snapshots.at(-1)!, 'cat /image/topics/byName/orders/0', [
      /^PartitionRegistration\(replicas=\[1\], directories=\[[\w-]{22}\], /,
    ]);
    shows(snapshots.at(-1)!, 'cat /image/features/metadataVersion', [new RegExp(`\\b${featureRelease}-IV`)]);
  });
}

/**
 * Asserts what kafka-metadata-shell prints for a file. The shell sometimes hangs, or runs the command before it has
 * loaded the whole file. This also happens with files that Kafka wrote, and is more frequent in a warm JVM, so the
 * check makes several attempts, each in a new JVM.
 */
function shows(path: string, command: string, patterns: RegExp[]): void {
  const logging = `-Dlog4j2.configurationFile=${folder('harness/java/tools.log4j2.properties')}`;
  const main = [...quickJvm, logging, '-cp', kafkaJars(), 'org.apache.kafka.shell.MetadataShell'];
  let missing = patterns;
  for (let tries = 0; missing.length > 0 && tries < 12; tries++) {
    const shell = spawnSync('java', [...main, '--snapshot', path, ...command.split(' ')], {
      encoding: 'utf8',
      timeout: 15_000,
    });
    missing = patterns.filter((pattern) => !pattern.test(shell.stdout));
  }
  assert.deepEqual(missing, [], `${command} of ${path}`);
}

function files(logDirs: string[]) {
  const directory = join(logDirs[0]!, '__cluster_metadata-0');
  const names = readdirSync(directory).sort();
  const ending = (end: string) => names.filter((name) => name.endsWith(end)).map((name) => join(directory, name));
  return { logs: ending('.log'), snapshots: ending('.checkpoint') };
}
