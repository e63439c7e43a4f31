import type { LibraryFamily } from '../../protocol/samsa/diagnostics.ts';
import { OFFSET_COMMIT } from '../../protocol/schema/08-offset-commit.ts';
import { HEARTBEAT } from '../../protocol/schema/12-heartbeat.ts';
import { SYNC_GROUP } from '../../protocol/schema/14-sync-group.ts';
import { libraryOf, nameOf } from '../broker/diagnostics/libraries.ts';
import type { InterceptedRequest } from '../broker/dispatch/dispatcher.ts';
import { getOrInsert } from '../common/collections/get-or-insert.ts';
import type { Clock } from '../common/platform/clock.ts';
import { type ClientLibrary, consumerSetting } from './client-configs.ts';

const IDLE_MS = 1_000;
/** The errors with which a heartbeat brings news that the member could have had earlier. */
const NEWS = ['REBALANCE_IN_PROGRESS', 'UNKNOWN_MEMBER_ID'];
const LIBRARIES: Readonly<Partial<Record<LibraryFamily, ClientLibrary>>> = {
  java: 'java',
  librdkafka: 'librdkafka',
  python: 'kafka-python',
  kafkajs: 'kafkajs',
};

interface Wait {
  readonly startedAtMs: number;
  /** The group whose commits it waits for. */
  readonly groupId: string | undefined;
}

/** Names the setting, once, when a reset or a wait has idled for a second because of a consumer's timer. */
export class TimerHint {
  readonly #clock: Clock;
  readonly #report: (text: string) => void;
  readonly #waits = new Set<Wait>();
  /** When each connection sent its latest heartbeat, and its latest commit. */
  readonly #sentAtMs = new WeakMap<object, { heartbeat: number; commit: number }>();
  #text: string | undefined;

  /** @param clock real time, since that is what clients run on */
  constructor(clock: Clock, report: (text: string) => void) {
    this.#clock = clock;
    this.#report = report;
  }

  /** The hint, once it has been reported. */
  get text(): string | undefined {
    return this.#text;
  }

  /** Runs something that a test waits for. */
  async during<T>(work: () => Promise<T>, groupId?: string): Promise<T> {
    const wait = { startedAtMs: this.#clock.monotonic(), groupId };
    this.#waits.add(wait);
    try {
      return await work();
    } finally {
      this.#waits.delete(wait);
    }
  }

  /** See `Interceptor`. */
  intercept(intercepted: InterceptedRequest): undefined {
    const { observed, context, afterwards } = intercepted;
    // In-process clients have no such settings.
    if (this.#text !== undefined || context.clientPort === 0) return;

    if (observed.is(SYNC_GROUP)) {
      // A member's timers start when it has joined, however long its start has taken.
      const nowMs = this.#clock.monotonic();
      this.#sentAtMs.set(context.session, { heartbeat: nowMs, commit: nowMs });
    } else if (observed.is(OFFSET_COMMIT)) {
      const { groupId } = observed.request;
      const idleMs = this.#idleMs(context.session, 'commit', (wait) => wait.groupId === groupId);
      if (idleMs >= IDLE_MS) this.#hint(intercepted, 'commit', idleMs);
    } else if (observed.is(HEARTBEAT)) {
      const idleMs = this.#idleMs(context.session, 'heartbeat', () => true);
      if (idleMs < IDLE_MS) return;
      afterwards.push(() => {
        if (NEWS.includes(observed.summary().error ?? '')) this.#hint(intercepted, 'heartbeat', idleMs);
        return undefined;
      });
    }
  }

  /** For how long a test has been waiting since the connection's previous request of this kind. */
  #idleMs(session: object, timer: 'heartbeat' | 'commit', isAffected: (wait: Wait) => boolean): number {
    const nowMs = this.#clock.monotonic();
    const sentAtMs = getOrInsert(this.#sentAtMs, session, () => ({ heartbeat: -Infinity, commit: -Infinity }));
    const previousMs = sentAtMs[timer];
    sentAtMs[timer] = nowMs;

    const startedAtMs = [...this.#waits].find(isAffected)?.startedAtMs ?? nowMs;
    return nowMs - Math.max(previousMs, startedAtMs);
  }

  #hint({ context, observed }: InterceptedRequest, timer: 'heartbeat' | 'commit', idleMs: number): void {
    const { clientId, session } = context;
    const sender = { clientId, host: '', ...libraryOf(session.softwareName, session.softwareVersion, clientId) };
    const library = LIBRARIES[sender.family];
    const setting = library && consumerSetting(library, timer);
    // A commit that no known timer sends follows its handler.
    if (this.#text !== undefined || (timer === 'commit' && setting === undefined)) return;

    const waited = `a test waited ${(idleMs / 1000).toFixed(1)} s for the next ${timer} of ${nameOf(sender)}`;
    const condition = timer === 'commit' ? 'If it commits automatically' : 'In tests';
    const advice = setting === undefined ? 'lower its heartbeat interval' : `set ${setting}`;
    this.#text = `${waited} in group ${observed.summary().groupId}. ${condition}, ${advice}, or use the consumer config that the test broker provides`;
    this.#report(this.#text);
  }
}
