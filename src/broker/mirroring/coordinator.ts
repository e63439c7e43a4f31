import { ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import type { MirrorReport, PromotionSummary } from '../../../protocol/samsa/broker-reports.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { lackOfRoom } from '../../admin/copy/pending-messages.ts';
import { DEFAULTING_KEYS } from '../../admin/copy/topic-configs.ts';
import { NO_PROMOTION_REQUEST, neverMirrored, removeMirror, setMirrorFields } from '../../admin/mirror/definition.ts';
import {
  copyDelayedMessages,
  delayedMessageWarnings,
  SCHEDULER_PERMISSIONS,
} from '../../admin/mirror/delayed-messages.ts';
import { deleteLedger } from '../../admin/mirror/ledger.ts';
import { MetadataSync, reasonOf, type SyncResult } from '../../admin/mirror/metadata-sync.ts';
import { gapsOf, type MirrorTopic, promoteTopics } from '../../admin/mirror/mirror-topics.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { type MirrorField, mirrorKey, mirrorTopicState, PROMOTION_EXPIRY_MS } from '../../common/config/mirror-keys.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { CatchUp, endOffsets } from './catch-up.ts';
import type { MirrorPorts, MirrorSource } from './ports.ts';

const SYNC_INTERVAL_MS = 5_000;
const PROMOTION_INTERVAL_MS = 500;
/** How long a promotion waits for the source's final end offsets, which are only reported. */
const FINAL_CHECK_MS = 5_000;
const MAX_REPORTED = 8;
const MAX_REPORTED_CHARS = 400;
/** The most lines that one sync logs. A single cause can produce a line for each topic or group. */
const MAX_LOGGED = 100;

/** The value of the `stopping` field, with everything that another broker needs to finish the promotion. */
interface Decision extends Pick<SyncResult, 'copied'> {
  readonly notCopied: readonly string[];
  readonly schedulerOffsets: readonly number[] | null;
  /** How many delayed messages were pending at `schedulerOffsets`, and in how many topics. */
  readonly expected?: { readonly messages: number; readonly topics: number };
}

/**
 * Performs the cluster-wide tasks of a mirror, and runs on only one broker. It syncs metadata from the source cluster,
 * and promotes the mirror on request. All of its state is in the metadata, so another broker can take over at any time.
 */
export class MirrorCoordinator {
  readonly #ports: MirrorPorts;
  readonly #name: string;
  readonly #destination: Cluster;
  readonly #source: (MirrorSource & { readonly sync: MetadataSync }) | Error;
  readonly #logger: Logger;
  /** The result of the latest metadata sync, or undefined if none has run yet. */
  #result: Pick<SyncResult, 'problems' | 'notes'> | undefined;
  #syncedAtMs: number;
  #waitingFor: string | null = null;
  readonly #onPromoted: (summary: PromotionSummary) => void;
  #catchUp: CatchUp | undefined;
  #promoting: string | undefined;
  /**
   * The latest heartbeat of the command that requests a promotion. One that was stored before this coordinator started
   * is inherited: its age is unknown, so it does not prove that the command is still running.
   */
  #heartbeat: { readonly value: string | undefined; readonly seenAtMs: number; readonly isInherited: boolean };
  #defaults: string | undefined;
  #wake = (): void => {};

  constructor(
    ports: MirrorPorts,
    name: string,
    source: MirrorSource | Error,
    destination: Cluster,
    onPromoted: (summary: PromotionSummary) => void,
  ) {
    this.#onPromoted = onPromoted;
    this.#ports = ports;
    this.#name = name;
    this.#logger = ports.loggers.named('samsa.replication');
    this.#syncedAtMs = ports.clock.monotonic();
    this.#heartbeat = { value: this.#field('heartbeat'), seenAtMs: ports.clock.monotonic(), isInherited: true };
    this.#destination = destination;
    this.#source = source instanceof Error ? source : this.#connect(source);
    void this.#run();
  }

  #connect({ definition, cluster: shared }: MirrorSource) {
    const { metadata, config } = this.#ports;
    const cluster = shared.createChild();
    const localTopic = (topic: string) => {
      const image = metadata.image();
      const found = image.topicsByName.get(topic);
      return (
        found && {
          topicId: found.id,
          partitions: found.partitions.size,
          configs: image.configs(ConfigResourceType.TOPIC, topic),
        }
      );
    };
    const sync = new MetadataSync({
      mirror: this.#name,
      definition,
      source: cluster,
      destination: this.#destination,
      localTopic,
      localTopicNames: () => [...metadata.image().topicsByName.keys()],
      localSchemasTopic: config.schemaRegistryTopic,
      localConfigs: metadata.image().configs(ConfigResourceType.BROKER, ''),
    });
    return { definition, cluster, sync };
  }

  /** The time since the last metadata sync that completed without errors. */
  get syncAgeMs(): number {
    return this.#ports.clock.monotonic() - this.#syncedAtMs;
  }

  /** Called after each metadata change. */
  update(): void {
    const value = this.#field('heartbeat');
    if (value !== this.#heartbeat.value) {
      this.#heartbeat = { value, seenAtMs: this.#ports.clock.monotonic(), isInherited: false };
    }

    // The topics may have to store the source's retention before this cluster's new default deletes their records.
    const configs = this.#ports.metadata.image().configs(ConfigResourceType.BROKER, '');
    const defaults = DEFAULTING_KEYS.map((key) => configs.get(key)).join();
    if (defaults !== (this.#defaults ?? defaults)) this.#wake();
    this.#defaults = defaults;

    const promoting = this.#field('promoting');
    if (promoting === this.#promoting) return;
    this.#promoting = promoting;
    this.#catchUp = undefined;
    this.#wake();
  }

  report(): MirrorReport['sync'] {
    if (this.#result === undefined) return null;
    return {
      problems: some(this.#result.problems),
      notes: some(this.#result.notes),
      waitingFor: this.#waitingFor?.slice(0, MAX_REPORTED_CHARS) ?? null,
    };
  }

  close(): void {
    this.#destination.close();
    if (!(this.#source instanceof Error)) this.#source.cluster.close();
    this.#wake();
  }

  #field(field: MirrorField): string | undefined {
    return this.#ports.metadata.image().configs(ConfigResourceType.BROKER, '').get(mirrorKey(this.#name, field));
  }

  #has(field: MirrorField): boolean {
    return this.#field(field) !== undefined;
  }

  get #isRequestExpired(): boolean {
    return this.#ports.clock.monotonic() - this.#heartbeat.seenAtMs >= PROMOTION_EXPIRY_MS;
  }

  async #run(): Promise<void> {
    while (!this.#destination.isClosed) {
      // A stale leader in the cache would fail this sync, and hold up a promotion until the next one.
      if (!(this.#source instanceof Error)) this.#source.cluster.forgetLeaders();
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      try {
        await this.#step();
      } catch (failure) {
        if (this.#destination.isClosed) return;
        this.#catchUp = undefined;
        this.#waitingFor = null;
        this.#setResult({ problems: [reasonOf(failure)], notes: [] });
      }
      const isUrgent = this.#has('promoting') || this.#has('stopping');
      await waitAtMost(this.#ports.clock, isUrgent ? PROMOTION_INTERVAL_MS : SYNC_INTERVAL_MS, woken);
    }
  }

  async #step(): Promise<void> {
    if (this.#has('stopping')) return this.#promote();
    if (this.#has('promoting') && this.#isRequestExpired) return this.#dropRequest();
    // Do not report a failure to open the source here, because every broker already reports it.
    if (this.#source instanceof Error) return;

    const { cluster, sync, definition } = this.#source;
    const runSync = async (): Promise<SyncResult> => {
      const result = await sync.run().catch((cause: unknown) => {
        throw new Error(`topics, group offsets, ACLs and schemas are not being synced: ${reasonOf(cause)}`);
      });
      const delayed = await delayedMessageWarnings(cluster, this.#destination, this.#topicNames());
      this.#setResult({ problems: result.problems, notes: [...delayed, ...result.notes] });
      return result;
    };

    const promoting = this.#field('promoting');
    if (promoting === undefined) {
      this.#waitingFor = null;
      return void (await runSync());
    }

    this.#catchUp ??= new CatchUp(cluster, this.#destination, /^\d+$/.test(promoting) ? Number(promoting) : undefined);
    const catchUp = this.#catchUp;
    const check = () => catchUp.check(partitionsOf(this.#topics().filter(({ name }) => !sync.isDeleted(name))));

    // Check both before and after the metadata is synced. This ensures that group offsets are not clamped to an
    // incomplete log, and that no newly added topic or partition is missed.
    const before = await check().catch(reasonOf);
    const goal = catchUp.state;
    const synced = catchUp.finalSync ?? (await runSync());
    const { problems, notes, copied } = synced;
    this.#waitingFor = (problems[0] ?? before)?.slice(0, MAX_REPORTED_CHARS) ?? (await check());
    if (this.#waitingFor !== null || this.#catchUp !== catchUp) return;

    // With `--idle 0`, the end offsets were read before the sync, so catch up once more with newer ones.
    if (catchUp.state === goal && catchUp.finalSync === undefined) return catchUp.restartAfter(synced);

    const { schedulerOffsets, delayedMessages, unstable } = catchUp.state!;
    const names = this.#topicNames();
    const lack = schedulerOffsets === null ? null : await lackOfRoom(this.#destination, delayedMessages, names);
    this.#waitingFor = lack && `capacity: ${lack}`;
    if (this.#waitingFor !== null || this.#catchUp !== catchUp) return;

    // A promotion is irreversible, so it needs a command that is still waiting for it.
    if (this.#heartbeat.isInherited || this.#isRequestExpired) return;

    const notCopied = [
      ...(delayedMessages > 0 && schedulerOffsets === null
        ? [`${count(delayedMessages, 'delayed message')}, because ${SCHEDULER_PERMISSIONS}`]
        : []),
      ...(unstable.length > 0 ? [`open transactions in ${someOf(unstable)} are aborted`] : []),
      ...this.#topics().flatMap((topic) => gapsOf(topic) ?? []),
      ...notes,
    ];

    const decision: Decision = {
      copied,
      schedulerOffsets,
      expected: { messages: delayedMessages, topics: names.length },
      notCopied: [...some(notCopied), ...neverMirrored(definition)],
    };

    // Record the decision to promote in the metadata before acting on it. A promotion cannot be undone, and another
    // broker may have to finish it.
    await setMirrorFields(this.#destination, this.#name, { stopping: JSON.stringify(decision) });
  }

  async #dropRequest(): Promise<void> {
    await setMirrorFields(this.#destination, this.#name, NO_PROMOTION_REQUEST);
    this.#logger.warn(
      { mirror: this.#name },
      `mirror ${this.#name} keeps copying: its promotion request expired, because samsa mirror promote is no longer running`,
    );
  }

  async #promote(): Promise<void> {
    const decision = parseDecision(this.#field('stopping')!);
    let delayedMessages = 0;
    let missing = 0;
    let late = 0;
    let leftBehind = [] as string[];

    await promoteTopics(this.#destination, this.#topicNames(), async (topics) => {
      if (decision === undefined) return;
      [delayedMessages, missing, late] = await this.#copyDelayed(topics, decision);

      leftBehind = ["the source's final end offsets could not be read, so it may have received more records"];
      const found = this.#leftBehind(topics, delayedMessages > 0 && missing === 0).then((sentences) => {
        leftBehind = sentences;
      });
      await waitAtMost(
        this.#ports.clock,
        FINAL_CHECK_MS,
        found.catch(() => {}),
      );
    });

    // Check again for mirror topics, because one may have been created just as mirroring was being stopped.
    if (this.#topics().length > 0) return;

    const summary = decision && {
      copied: { ...decision.copied, delayedMessages },
      notCopied: [
        ...(missing > 0 ? [missingMessages(missing)] : []),
        ...leftBehind,
        ...(late > 0 ? [lateChanges(late)] : []),
        ...decision.notCopied,
        LATER_RECORDS,
      ],
    };
    if (summary !== undefined) this.#onPromoted(summary);
    this.#logger.info({ mirror: this.#name, ...summary }, `promoted mirror ${this.#name}; its topics are now writable`);

    await deleteLedger(this.#destination, this.#name);
    await removeMirror(this.#destination, this.#name);
  }

  /** Resolves with the numbers of messages that it copied, that the source's log lacks, and that changed after the cut. */
  async #copyDelayed(
    topics: readonly MirrorTopic[],
    { schedulerOffsets, expected }: Decision,
  ): Promise<[number, number, number]> {
    if (schedulerOffsets === null || topics.length === 0) return [0, 0, 0];
    try {
      if (this.#source instanceof Error) throw this.#source;
      const { copied, arrived, late } = await copyDelayedMessages(
        this.#source.cluster,
        this.#destination,
        topics,
        schedulerOffsets,
      );
      // If some topics are writable already, an earlier attempt has finished copying.
      return [copied, expected?.topics === topics.length ? Math.max(0, expected.messages - copied - arrived) : 0, late];
    } catch (cause) {
      throw new Error(`cannot copy the delayed messages, which --force would leave out: ${reasonOf(cause)}`);
    }
  }

  /** Reports the records that the source has received since the decision to promote. */
  async #leftBehind(topics: readonly MirrorTopic[], hasDelayedMessages: boolean): Promise<string[]> {
    if (this.#source instanceof Error) return [];
    const local = await endOffsets(this.#destination, partitionsOf(topics));
    const { found } = await listOffsetsOnce(this.#source.cluster, partitionsOf(topics), LATEST_TIMESTAMP);
    const behind = [...found].filter(([name, offset]) => offset > local.get(name)!);
    if (behind.length === 0) return [];
    const places = someOf(behind.map(([name]) => `${name} from offset ${local.get(name)}`));
    const exception = hasDelayedMessages ? ', unless they are delayed messages, which are delivered here too' : '';
    return [`the source is still receiving records, which are left behind${exception}: ${places}`];
  }

  #topicNames(): string[] {
    return this.#topics().map(({ name }) => name);
  }

  #topics(): MirrorTopic[] {
    const image = this.#ports.metadata.image();
    return [...image.topicsByName.values()].flatMap(({ name, partitions }) => {
      const state = mirrorTopicState(image.configs(ConfigResourceType.TOPIC, name));
      return state?.mirror === this.#name ? [{ ...state, name, partitions: partitions.size }] : [];
    });
  }

  #setResult(result: Pick<SyncResult, 'problems' | 'notes'>): void {
    if (this.#destination.isClosed) return;
    const linesOf = ({ problems, notes }: typeof result) => [...problems, ...notes];
    const known = new Set(this.#result === undefined ? [] : linesOf(this.#result));
    const added = linesOf(result).filter((line) => !known.has(line));
    for (const line of added.slice(0, MAX_LOGGED)) {
      this.#logger.warn({ mirror: this.#name }, `mirror ${this.#name}: ${line}`);
    }
    this.#result = result;
    if (result.problems.length === 0) this.#syncedAtMs = this.#ports.clock.monotonic();
  }
}

const LATER_RECORDS = 'records that the source receives from now on stay there; check that no producer still uses it';

function lateChanges(late: number): string {
  return `the source has scheduled or cancelled ${count(late, 'delayed message')} during the promotion; repeat that in this cluster`;
}

function missingMessages(missing: number): string {
  return (
    `up to ${count(missing, 'delayed message')}, which the source had not committed, or has delivered or cancelled and ` +
    "then compacted away during the promotion; the delivered ones are at the end of the source's topics"
  );
}

/** Returns undefined for a forced promotion. */
function parseDecision(text: string): Decision | undefined {
  return text.startsWith('{') ? JSON.parse(text) : undefined;
}

function partitionsOf(topics: readonly MirrorTopic[]): TopicPartition[] {
  return topics.flatMap(({ name: topic, partitions: length }) =>
    Array.from({ length }, (_, partition) => ({ topic, partition })),
  );
}

/** Shortens a list of problems for display, and adds how many are omitted. */
function some(lines: readonly string[]): string[] {
  const kept = lines.slice(0, MAX_REPORTED).map((line) => line.slice(0, MAX_REPORTED_CHARS));
  return kept.length < lines.length ? [...kept, `and ${lines.length - kept.length} more; see the broker logs`] : kept;
}
