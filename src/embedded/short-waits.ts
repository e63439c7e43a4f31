import { FETCH } from '../../protocol/schema/01-fetch.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../protocol/schema/68-consumer-group-heartbeat.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../protocol/schema/76-share-group-heartbeat.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../protocol/schema/88-streams-group-heartbeat.ts';
import type { InterceptedRequest } from '../broker/dispatch/dispatcher.ts';
import { consumerWaitMs } from '../broker/handlers/shared/consumer-wait.ts';
import { isReplication } from './connected-consumers.ts';

const FIRST_WAIT_MS = 2;
/** Only for the Java client, because librdkafka uses the interval as its request timeout too. */
const HEARTBEAT_INTERVAL_MS = 100;
const HEARTBEATS = [CONSUMER_GROUP_HEARTBEAT, SHARE_GROUP_HEARTBEAT, STREAMS_GROUP_HEARTBEAT];
const JAVA_CLIENT = 'apache-kafka-java';

/** Shortens the waits whose length the broker chooses, and for which a test would wait too. */
export class ShortWaits {
  /** The fetch offsets of each connection's latest fetch, and how long the next one with the same offsets may wait. */
  readonly #fetches = new WeakMap<object, { readonly offsets: string; readonly nextWaitMs: number }>();

  /** See `Interceptor`. */
  intercept(intercepted: InterceptedRequest): undefined {
    const { observed, context } = intercepted;
    // An in-process client can cancel its fetch.
    if (context.clientPort === 0 || isReplication(observed)) return;
    // Wrapping each fetch with `around` would move its records to the old generation (ADR 0006).
    if (observed.is(FETCH)) context.session.fetchWaitMs = this.#fetchWaitMs(intercepted, observed.request);
    const isHeartbeat = HEARTBEATS.some(([request]) => request === observed.api.request);
    if (isHeartbeat && context.session.softwareName === JAVA_CLIENT) shortenHeartbeatInterval(intercepted);
  }

  /**
   * A test usually ends just after its last record, and kafkajs disconnects only once its fetch has returned. So a wait
   * that `samsa.fetch.max.wait.ms` caps starts short whenever the consumer has advanced, and doubles up to that cap.
   */
  #fetchWaitMs(
    { observed, context, broker }: InterceptedRequest,
    request: Parameters<typeof consumerWaitMs>[0],
  ): number | undefined {
    const cappedMs = consumerWaitMs(request, broker.config);
    if (cappedMs === request.maxWaitMs) return undefined;

    const last = this.#fetches.get(context.session);
    // An incremental fetch lists no partition unless its offset has changed.
    const listed = observed.summary().partitions.map(({ offset }) => offset);
    const offsets = listed.join() || (last?.offsets ?? '');
    const maxWaitMs = Math.min(cappedMs, last?.offsets === offsets ? last.nextWaitMs : FIRST_WAIT_MS);
    this.#fetches.set(context.session, { offsets, nextWaitMs: 2 * maxWaitMs });
    return maxWaitMs;
  }
}

/** A member learns of a reset or a rebalance only from its next heartbeat. */
function shortenHeartbeatInterval({ around }: InterceptedRequest): void {
  around(async (request, handle) => {
    const response = (await handle(request)) as { readonly heartbeatIntervalMs: number };
    return { ...response, heartbeatIntervalMs: Math.min(response.heartbeatIntervalMs, HEARTBEAT_INTERVAL_MS) };
  });
}
