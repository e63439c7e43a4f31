/** Helpers for the suites that run clusters. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Kind, kindOf } from '../harness/broker-process.ts';
import type { Cluster } from '../harness/cluster.ts';
import { folder } from '../harness/install.ts';
import type { Toolbox } from '../harness/java/toolbox.ts';

/** Expands the option `--kind`, which names one kind for all nodes or one for each. */
export function kindsOf(option: string, size: number): Kind[] {
  const kinds = option.split(',').map(kindOf);
  return Array.from({ length: size }, (_, at) => kinds[at % kinds.length]!);
}

/** Runs one of Apache Kafka's tools, which must succeed, and returns its output. */
export async function toolOutput(tools: Toolbox, line: string, input = ''): Promise<string> {
  const { code, out, err } = await tools.run(line, { input, isPrivate: true });
  assert.equal(code, 0, `${line}: ${out}${err}`);
  return out;
}

/** The JVM options that send a Java client's log to a file. On standard output, it would mix with the responses. */
export function loggingTo(file: string): string[] {
  return [`-Dlog4j2.configurationFile=${folder('cluster/client.log4j2.properties')}`, `-DclientLog=${file}`];
}

export function copyLogs({ nodes }: Cluster, directory: string): void {
  mkdirSync(directory, { recursive: true });
  for (const { id, logFile } of nodes) copyFileSync(logFile, join(directory, `${id}.log`));
}
