/** Recognizes client libraries. */
import type { LibraryFamily } from './samsa/diagnostics.ts';

const FAMILIES: readonly (readonly [softwareName: RegExp, family: LibraryFamily])[] = [
  [/^apache-kafka-java$/, 'java'],
  [/rdkafka|^confluent-kafka|^ClickHouse$/, 'librdkafka'],
  [/^(kafka-python|aiokafka)/, 'python'],
  [/^sarama$/, 'sarama'],
  [/^samsa$/, 'samsa'],
];

/** Libraries that may send no name, by their default client IDs. */
const DEFAULT_CLIENT_IDS: readonly (readonly [clientId: RegExp, library: string, family: LibraryFamily])[] = [
  [/^kafkajs$/, 'kafkajs', 'kafkajs'],
  [/^aiokafka(-|$)/, 'aiokafka', 'python'],
  [/^kafka-python(-|$)/, 'kafka-python', 'python'],
  [/^sarama$/, 'sarama', 'sarama'],
  [/\(github\.com\/segmentio\/kafka-go\)$/, 'kafka-go', 'kafka-go'],
];

/** What a client has reported in ApiVersions (KIP-511). */
export interface ClientSoftware {
  readonly softwareName: string;
  readonly softwareVersion: string;
}

export function familyOf({ softwareName, softwareVersion }: ClientSoftware): LibraryFamily {
  // Applications can rename librdkafka, but its bindings also name it in the version, as in `2.16.0-rdkafka-2.16.0`.
  if (softwareVersion.includes('rdkafka')) return 'librdkafka';
  return FAMILIES.find(([pattern]) => pattern.test(softwareName))?.[1] ?? 'other';
}

/**
 * Whether the broker must validate the leader epoch of a commit, because the library sends that of the records that it
 * has read, but does not validate it when OffsetFetch returns it (ADR 0345). Java and franz-go do. Other clients send
 * epochs that prove nothing: sarama sends 0, or repeats the one that it once fetched.
 */
export function reliesOnBrokerValidation(
  software: ClientSoftware,
  leaderEpoch: number,
  isTransactional = false,
): boolean {
  if (familyOf(software) === 'librdkafka') return leaderEpoch >= 0;
  // An application that builds its own commit with the next two libraries must name an epoch, and may write 0.
  if (leaderEpoch <= 0) return false;
  // In a transaction, this library sends the epoch in its producer's cached metadata, which may be older than the records.
  if (software.softwareName.startsWith('platformatic-kafka')) return !isTransactional;
  return software.softwareName.startsWith('kafka-python');
}

/** Identifies a library that has sent no name. */
export function libraryOfClientId(clientId: string): { library: string | null; family: LibraryFamily } {
  const [, library = null, family = 'other'] = DEFAULT_CLIENT_IDS.find(([pattern]) => pattern.test(clientId)) ?? [];
  return { library, family };
}
