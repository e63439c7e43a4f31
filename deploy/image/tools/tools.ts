/**
 * The parts of Kafka's command line tools that health checks, init jobs and tutorials use (ADR 0111). They print results
 * as Kafka's tools do, and refuse every option that they do not implement. The suite `image-tools` compares the two.
 * Errors and warnings have only those words in common that scripts match.
 */

import { UsageError } from '../../../src/cli/commands/arguments.ts';
import type { ClientEnvironment } from '../../../src/cli/commands/session.ts';
import { ExitCode } from '../../../src/cli/exit-code.ts';
import { acls } from './acls.ts';
import { brokerApiVersions, clusterTool, cub, metadataQuorum } from './cluster.ts';
import { configs } from './configs.ts';
import { consoleConsumer } from './console-consumer.ts';
import { consoleProducer } from './console-producer.ts';
import { consumerGroups } from './consumer-groups.ts';
import { getOffsets } from './get-offsets.ts';
import type { Tool } from './options.ts';
import { topics } from './topics.ts';

const TOOLS: Readonly<Record<string, Tool>> = {
  cub,
  'kafka-acls': acls,
  'kafka-broker-api-versions': brokerApiVersions,
  'kafka-cluster': clusterTool,
  'kafka-configs': configs,
  'kafka-console-consumer': consoleConsumer,
  'kafka-console-producer': consoleProducer,
  'kafka-consumer-groups': consumerGroups,
  'kafka-get-offsets': getOffsets,
  'kafka-metadata-quorum': metadataQuorum,
  'kafka-topics': topics,
};

/** Resolves to the exit code. */
export async function runTool(name: string, args: readonly string[], environment: ClientEnvironment): Promise<number> {
  try {
    return await TOOLS[name]!(args, environment);
  } catch (failure) {
    if (!(failure instanceof UsageError)) throw failure;
    environment.stderr.write(
      `${name}: ${failure.message}. Samsa's image has only a part of Kafka's tools; the originals work from another container.\n`,
    );
    return ExitCode.USAGE;
  }
}
