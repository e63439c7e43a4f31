import { KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { type Layout, type Move, REASONS } from '../../admin/balancer/layout.ts';
import { planBalance, planRemoval } from '../../admin/balancer/plan.ts';
import { planned, readLayout, sampleLayout } from '../../admin/layout.ts';
import { removeReassignmentThrottles } from '../../admin/reassignment-throttles.ts';
import { cancelOwnReassignments, cancelReassignments, executeReassignments } from '../../admin/reassignments.ts';
import type { Cluster } from '../../client/cluster.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { count } from '../../common/text/wording.ts';
import { adminBrokerOf } from '../metadata/admin-broker.ts';
import { ongoingReassignments } from '../metadata/control/reassignment-control.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import { openAdminClient } from '../peers/admin-client.ts';
import type { BrokerPorts } from '../ports.ts';
import { ClusterHistory } from './cluster-history.ts';
import { type Batch, batchIn, removeBatch, removeLeftoverRates, storeBatch } from './stored-batch.ts';

/**
 * The number of partitions that are reassigned concurrently. Repairs, which replace the replicas on a lost broker, use
 * larger batches because they are more urgent.
 */
const BATCH_SIZE = { balance: 10, repair: 50 };
/**
 * The maximum length of a serialized batch of reassignments. The batch is stored as a config value, and can reach this
 * limit if topic names are long.
 */
const MAX_BATCH_CHARACTERS = 30_000;
/** The maximum time spent measuring traffic before the replicas on a lost broker are replaced. */
const SHORT_SAMPLE_MS = 3_000;
const IDLE = 'has nothing to move';
const STUCK = 'They have no leader, or no other broker has capacity for them. Start the lost brokers, or add new ones.';

/** A period during which this broker is responsible for automatic balancing. */
interface Term {
  readonly cluster: Cluster;
  /**
   * Aborting this `AbortController` cancels the ongoing reassignments, unless the cluster client has already been
   * closed.
   */
  readonly ending: AbortController;
}

/**
 * `samsa.auto.balance`: one broker in the cluster periodically does the equivalent of `samsa cluster balance`, and
 * replaces lost brokers. It acts as an ordinary client, using the inter-broker credentials (ADR 0057).
 */
export class AutoBalancer {
  readonly #ports: BrokerPorts;
  readonly #metadata: MetadataNode;
  readonly #logger: Logger;
  readonly #history: ClusterHistory;
  readonly #stopping: AbortSignal;
  #term: Term | undefined;
  #excluded = '';
  #status: Finding | undefined;

  /**
   * @param stopping a signal that stops the balancer. Reassignments that are in progress are left for the next broker
   * that takes over balancing
   */
  constructor(ports: BrokerPorts, metadata: MetadataNode, logger: Logger, stopping: AbortSignal) {
    this.#stopping = stopping;
    this.#ports = ports;
    this.#metadata = metadata;
    this.#logger = logger;
    this.#history = new ClusterHistory(ports.clock);
  }

  /** Subscribes to metadata changes. */
  start(): Promise<void> {
    this.#stopping.addEventListener('abort', () => this.#resign(), { once: true });
    this.#ports.reports.provide('autoBalance', () => (this.#term && this.#status) ?? null);
    return this.#metadata.addListener((image, delta) => {
      if (this.#stopping.aborted) return;
      this.#history.follow(image, delta);
      const { nodeId, samsaAutoBalance: isOn, samsaBalanceExcludedBrokers } = this.#config;
      if (this.#excluded !== samsaBalanceExcludedBrokers.join()) this.#history.disturb();
      this.#excluded = samsaBalanceExcludedBrokers.join();
      if (adminBrokerOf(image) !== nodeId) this.#resign();
      else if (this.#term === undefined && (isOn || batchIn(image) !== undefined)) this.#begin(image);
      if (!isOn) this.#term?.ending.abort();
    });
  }

  get #config() {
    return this.#ports.view.current();
  }

  #begin(image: MetadataImage): void {
    const term = { cluster: openAdminClient(this.#ports, image, 'balancer'), ending: new AbortController() };
    this.#term = term;
    this.#status = undefined;
    void this.#work(term).finally(() => {
      term.cluster.close();
      if (this.#term === term) this.#term = undefined;
    });
  }

  #resign(): void {
    this.#term?.cluster.close();
    this.#term?.ending.abort();
    this.#term = undefined;
  }

  /** Runs balancing rounds for as long as this broker is responsible for balancing. Never rejects. */
  async #work(term: Term): Promise<void> {
    const { cluster, ending } = term;
    const rest = (signal: AbortSignal) =>
      sleep(cluster.ports.clock, this.#config.samsaAutoBalanceIntervalMs, signal).catch(() => {});
    while (!ending.signal.aborted) {
      try {
        if (!(await this.#round(term))) await rest(ending.signal);
      } catch (failure) {
        if (ending.signal.aborted) break;
        this.#failed(failure);
        await rest(ending.signal);
      }
    }
    if (cluster.isClosed) return;
    try {
      await this.#cancelStoredBatch(cluster);
      await removeLeftoverRates(cluster, this.#metadata.image());
      this.#setStatus('is off');
    } catch (failure) {
      if (cluster.isClosed) return;
      this.#failed(failure);
      // Wait before trying again. The next metadata update restarts the balancer, which then retries the cancellation.
      await rest(this.#stopping);
    }
  }

  /**
   * Runs one balancing round. Returns true if the round itself lasted a full balancing interval, in which case the
   * caller need not wait before the next one.
   */
  async #round(term: Term): Promise<boolean> {
    const { cluster, ending } = term;
    const image = this.#metadata.image();
    const stored = batchIn(image);
    if (stored !== undefined) {
      this.#setStatus(`is resuming ${count(stored.moves.length, 'reassignment')}`);
      await this.#executeReassignments(term, stored);
      return false;
    }

    const { samsaAutoBalanceIntervalMs: intervalMs, samsaAutoBalanceLostBrokerMs: lostMs } = this.#config;
    const down = this.#history.downMs();
    const lost = [...down].flatMap(([id, ms]) => (lostMs >= 0 && ms >= lostMs ? [id] : []));
    const stopping = [...image.brokers.values()].flatMap(({ id, inControlledShutdown }) =>
      inControlledShutdown ? [id] : [],
    );
    const awaited = [...new Set([...down.keys(), ...stopping])].filter(
      (id) => !lost.includes(id) && hasReplicas(image, id),
    );

    if (awaited.length > 0) {
      const then = lostMs < 0 ? '' : ', or until samsa.auto.balance.lost.broker.ms has elapsed';
      this.#setStatus(`is waiting until ${brokersNamed(awaited)} ${awaited.length === 1 ? 'is' : 'are'} back${then}`);
      return false;
    }
    if (await this.#awaitsOthers(cluster, lost)) return false;

    // Remove any replication throttles left over from earlier batches. Otherwise later reassignments would assume that
    // an operator had set them, and would leave them in place.
    await removeLeftoverRates(cluster, image);
    const missed = lost.filter((id) => hasReplicas(image, id));
    const stuck = missed.length > 0 ? await this.#replace(term, missed) : 0;
    if (stuck === null) return false;

    if (this.#history.stableMs < intervalMs) {
      this.#setStatus('is waiting for brokers and other reassignments to be stable for samsa.auto.balance.interval.ms');
      return false;
    }

    const { disturbances } = this.#history;
    const idle = (text: string): void => {
      if (stuck === 0) {
        this.#setStatus(text);
      } else {
        this.#setStatus(
          `cannot replace the replicas of ${count(stuck, 'partition')} on ${brokersNamed(missed)}`,
          STUCK,
        );
      }
    };
    if (this.#status?.status !== 'warning' && !this.#status?.text.includes(IDLE)) idle('is measuring traffic');

    const layout = await sampleLayout(cluster, intervalMs, ending.signal);
    const resting = this.#history.resting(this.#config.samsaAutoBalanceRestMs);
    const partitions = layout.partitions.map((each) => ({ ...each, isResting: resting.has(partitionName(each)) }));
    const plan = await planned(cluster, planBalance({ ...layout, partitions }));
    // If the operator has disabled automatic preferred leader election, the balancer must not do it either.
    const moves = plan.moves.filter(
      ({ from, to }) => this.#config.autoLeaderRebalanceEnable || from.join() !== to.join(),
    );

    if (moves.length === 0) idle(IDLE);
    await this.#move(term, layout, moves, 'balance', () => this.#history.disturbances === disturbances);
    return true;
  }

  /**
   * Returns whether any reassignments that the balancer did not start are in progress. Also cancels reassignments that
   * target a lost broker, because they would never complete.
   */
  async #awaitsOthers(cluster: Cluster, lost: readonly number[]): Promise<boolean> {
    const ongoing = ongoingReassignments(this.#metadata.image(), null).flatMap(({ partitions }) => partitions);
    const isHopeless = (adding: readonly number[]): boolean => adding.some((id) => lost.includes(id));
    if (ongoing.some(({ addingReplicas }) => isHopeless(addingReplicas))) {
      for (const each of await cancelReassignments(cluster, ({ origin, target }) =>
        isHopeless(target.filter((id) => !origin.includes(id))),
      )) {
        this.#logger.warn(
          { partition: partitionName(each) },
          'automatic balancing cancelled a reassignment to a lost broker',
        );
      }
    }
    // A reassignment that could not be cancelled must not block the repair of other partitions.
    const hasOthers = ongoing.some(({ addingReplicas }) => !isHopeless(addingReplicas));
    if (hasOthers) this.#setStatus('is waiting for other reassignments to complete');
    return hasOthers;
  }

  /**
   * Reassigns the replicas of lost brokers to other brokers. Returns null if any replicas were reassigned; otherwise
   * returns the number of partitions that cannot be repaired.
   */
  async #replace(term: Term, lost: readonly number[]): Promise<number | null> {
    const { cluster, ending } = term;
    const { disturbances } = this.#history;
    const { moves, stuck } = await planned(cluster, planRemoval(await readLayout(cluster, ...lost)));
    if (moves.length === 0) return stuck.length;
    // Measure the current traffic, because the replication throttle must be set high enough to cover it.
    const layout = await sampleLayout(
      cluster,
      Math.min(this.#config.samsaAutoBalanceIntervalMs, SHORT_SAMPLE_MS),
      ending.signal,
    );
    this.#logger.warn(
      { brokerIds: lost },
      `automatic balancing is replacing ${brokersNamed(lost)} after samsa.auto.balance.lost.broker.ms`,
    );
    await this.#move(term, layout, moves, 'repair', () => this.#history.disturbances === disturbances);
    return null;
  }

  /** Runs the reassignments one batch at a time, for as long as `isValid` returns true. */
  async #move(
    term: Term,
    layout: Layout,
    moves: readonly Move[],
    kind: keyof typeof BATCH_SIZE,
    isValid: () => boolean,
  ): Promise<void> {
    const traffic = new Map(layout.partitions.map((each) => [partitionName(each), each.traffic]));
    for (let at = 0; at < moves.length && isValid();) {
      term.ending.signal.throwIfAborted();
      const next = moves.slice(at, at + BATCH_SIZE[kind]);
      while (JSON.stringify(next).length > MAX_BATCH_CHARACTERS) next.pop();

      const why = [...new Set(moves.slice(at).map(({ reason }) => REASONS[reason]))].join(', ');
      this.#setStatus(
        `has ${count(moves.length - at, 'reassignment')} remaining: ${kind === 'repair' ? 'a broker is lost' : why}`,
      );
      for (const move of next) {
        const { from, to, bytes, reason } = move;
        const fields = { partition: partitionName(move), from, to, bytes, why: REASONS[reason] };
        this.#logger.info(fields, 'automatic balancing is reassigning a partition');
      }

      // Add the partitions' write traffic to the throttle rate. Replication to in-sync replicas also counts against the
      // throttle, so without this the new replicas might never catch up.
      const written = next.reduce((sum, move) => sum + (traffic.get(partitionName(move)) ?? 0) * move.to.length, 0);
      const batch = { bytesPerSecond: this.#config.samsaAutoBalanceBytesPerSecond + written, moves: next };
      await storeBatch(term.cluster, this.#metadata.image(), batch);
      await this.#executeReassignments(term, batch);
      at += next.length;
    }
  }

  async #executeReassignments({ cluster, ending: { signal } }: Term, { moves, bytesPerSecond }: Batch): Promise<void> {
    try {
      await executeReassignments(cluster, moves, { bytesPerSecond, sparesOthers: true, signal, onEvent() {} });
    } catch (failure) {
      // Record the failure as a disturbance, so that the next round does not immediately restart reassignments that
      // someone else has cancelled.
      this.#history.disturb();
      await this.#cancelStoredBatch(cluster);
      throw failure;
    }
    await removeBatch(cluster);
  }

  async #cancelStoredBatch(cluster: Cluster): Promise<void> {
    const batch = batchIn(this.#metadata.image());
    if (batch === undefined) return;
    await cancelOwnReassignments(cluster, batch.moves);
    await cluster.retrying(() => removeReassignmentThrottles(cluster, batch));
    await removeBatch(cluster);
  }

  #failed(failure: unknown): void {
    const message = failure instanceof Error ? failure.message : String(failure);
    const isRefused = failure instanceof KafkaError && failure.error.endsWith('AUTHORIZATION_FAILED');
    this.#setStatus(
      `has failed: ${message}`,
      isRefused
        ? "Brokers must authenticate, with SASL or certificates. Add the brokers' user to super.users."
        : 'It will retry automatically.',
    );
  }

  /**
   * Sets the status shown by `samsa cluster`, and logs it if it changed. If `advice` is given, the status is a warning.
   */
  #setStatus(doing: string, advice?: string): void {
    const text = `automatic balancing ${doing}`;
    if (text === this.#status?.text) return;
    this.#status = advice === undefined ? { status: 'ok', text } : { status: 'warning', text, advice };
    if (advice === undefined) this.#logger.info({}, text);
    else this.#logger.warn({}, `${text}. ${advice}`);
  }
}

function hasReplicas({ topicsByName }: MetadataImage, id: number): boolean {
  return [...topicsByName.values()].some(({ partitions }) =>
    [...partitions.values()].some(({ replicas }) => replicas.includes(id)),
  );
}

function brokersNamed(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.toSorted((a, b) => a - b).join(', ')}`;
}
