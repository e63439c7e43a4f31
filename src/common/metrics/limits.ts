/**
 * The limits that a growing workload can reach. This list generates their metrics, their health warnings and the table
 * in docs/reference/network.md. The component that enforces a limit reports its usage with `Limits.watch`.
 */
import { gauge, type MetricFamily } from './metric-family.ts';

interface Limit {
  /** What is counted, in the plural. */
  readonly counts: string;
  readonly setBy: string;
  readonly whenReached: string;
  /** The usage, as a fraction, at which health warns. Omit it for a limit that only applies backpressure. */
  readonly warnsAt?: number;
}

const STATE_BYTES = '`samsa.coordinator.max.state.bytes` (dynamic; by default a quarter of the heap)';

export const LIMITS = {
  heap: {
    counts: 'bytes of JavaScript heap',
    setBy: '`--max-old-space-size` in `NODE_OPTIONS`',
    whenReached: 'the process exits',
    // From 80%, V8 gives up if garbage collection takes most of its time, so the warning must come earlier.
    warnsAt: 0.7,
  },
  connections: {
    counts: 'Kafka connections',
    setBy: '`max.connections` (dynamic) or `ulimit -n`',
    whenReached: 'new connections are closed',
    // One address can use 80% of the file descriptors.
    warnsAt: 0.7,
  },
  'request-memory': {
    counts: 'bytes of unfinished requests',
    setBy: '`queued.max.request.bytes`',
    whenReached: 'reading pauses',
  },
  'fetch-memory': {
    counts: 'bytes of unsent fetch responses',
    setBy: '`samsa.fetch.max.in.flight.bytes`',
    whenReached: 'fetches return less, or wait',
  },
  'fetch-sessions': {
    counts: 'fetch sessions',
    setBy: '`max.incremental.fetch.session.cache.slots`',
    whenReached: 'further consumers use full fetches',
  },
  'share-sessions': {
    counts: 'share sessions',
    setBy: '`group.share.max.share.sessions`',
    whenReached: 'further share consumers get `SHARE_SESSION_LIMIT_REACHED`',
    warnsAt: 0.8,
  },
  groups: {
    counts: 'groups',
    setBy: STATE_BYTES,
    whenReached: 'new groups get `GROUP_MAX_SIZE_REACHED`',
    warnsAt: 0.8,
  },
  offsets: {
    counts: 'committed offsets',
    setBy: STATE_BYTES,
    whenReached: "a group's first commit for a partition gets `INVALID_COMMIT_OFFSET_SIZE`",
    warnsAt: 0.8,
  },
  'lag-histories': {
    counts: 'pairs of a group and a topic with a lag history',
    setBy: 'a fixed limit of 2,000',
    whenReached: 'further groups have a lag, but no rates, history or `falling-behind`',
  },
  'lag-partitions': {
    counts: 'partitions in lag histories',
    setBy: 'a fixed limit of 20,000',
    whenReached: 'further groups have a lag, but no rates, history or `falling-behind`',
  },
  'topic-histories': {
    counts: 'topics with traffic in the last hour',
    setBy: 'a fixed limit of 2,000',
    whenReached: 'further topics have no rate or chart in the console',
  },
  'transactional-ids': {
    counts: 'transactional IDs',
    setBy: STATE_BYTES,
    whenReached: 'new IDs get `POLICY_VIOLATION` until old ones expire',
    warnsAt: 0.8,
  },
  producers: {
    counts: 'idempotent producers, counted per partition',
    setBy: '`samsa.producer.max.state.bytes` (dynamic; by default a quarter of the heap)',
    whenReached: 'new producers get the retriable `NOT_ENOUGH_REPLICAS` until others have been idle for 15 minutes',
    warnsAt: 0.8,
  },
  'delayed-messages': {
    counts: 'pending delayed messages',
    setBy: '`samsa.scheduler.max.messages`',
    whenReached: 'new ones get `POLICY_VIOLATION`; one user can fill half of it for one topic',
    warnsAt: 0.4,
  },
  'delayed-bytes': {
    counts: 'bytes of pending delayed messages',
    setBy: '`samsa.scheduler.max.bytes`',
    whenReached: 'new ones get `POLICY_VIOLATION`; one user can fill half of it for one topic',
    warnsAt: 0.4,
  },
  'idempotency-keys': {
    counts: 'idempotency keys',
    setBy: '`http.idempotence.max.bytes` (by default an eighth of the heap)',
    whenReached: 'HTTP requests with a new `Idempotency-Key` get status 429',
    warnsAt: 0.8,
  },
  schemas: {
    counts: 'bytes of schemas',
    setBy: '`--max-old-space-size` in `NODE_OPTIONS` (schemas get an eighth, and at least 128 MiB)',
    whenReached: 'the schema registry refuses new schemas',
    warnsAt: 0.8,
  },
} satisfies Record<string, Limit>;

export type LimitName = keyof typeof LIMITS;

export interface LimitUsage {
  readonly used: number;
  readonly max: number;
}

/** The usage of one node's limits. */
export class Limits {
  readonly #readers = new Map<LimitName, () => LimitUsage>();

  /** @param read called for every health check and every scrape, so it must be cheap */
  watch(name: LimitName, read: () => LimitUsage): void {
    this.#readers.set(name, read);
  }

  metrics(): MetricFamily[] {
    const samples = (field: keyof LimitUsage) =>
      Array.from(this.#readers, ([limit, read]) => ({ labels: { limit }, value: read()[field] }));
    return [
      gauge('samsa_limit_used', 'Usage of each limit', samples('used')),
      gauge('samsa_limit_max', 'Size of each limit', samples('max')),
    ];
  }

  /** A warning for each limit that is nearly reached. */
  warnings(): { readonly text: string; readonly advice: string }[] {
    return [...this.#readers].flatMap(([name, read]) => {
      const { counts, setBy, whenReached, warnsAt }: Limit = LIMITS[name];
      const { used, max } = read();
      if (warnsAt === undefined || used === 0 || used < warnsAt * max) return [];
      const advice = `At the limit, ${whenReached}. Raise ${setBy}.`.replaceAll('`', '');
      return [{ text: `${used} of at most ${max} ${counts}`, advice }];
    });
  }

  /** The warnings as `/health` shows them. */
  problems(): string[] {
    return this.warnings().map(({ text, advice }) => `this node has ${text}. ${advice}`);
  }
}
