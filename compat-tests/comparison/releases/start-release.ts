import { type Broker, startBroker } from '../../harness/broker.ts';
import { loggingJvm } from '../../harness/java/jvm.ts';

/** Starts a release with the defaults of its own storage tool. Releases before 3.9 have only static voters. */
export function startRelease(release: string): Promise<Broker> {
  return startBroker({
    kind: `kafka-${release}`,
    hasStaticVoters: release.localeCompare('3.9', 'en', { numeric: true }) < 0,
    java: loggingJvm,
    settings: [
      'offsets.topic.num.partitions=1',
      'transaction.state.log.num.partitions=1',
      // The harness turns retention off. This is the default of `log.retention.hours`.
      `log.retention.ms=${168 * 3_600_000}`,
    ],
  });
}
