import { CreatedTopics } from '../broker/diagnostics/collectors/created-topics.ts';
import type { TestDiagnostics } from '../broker/diagnostics/diagnostics.ts';
import { FindingLog } from '../broker/diagnostics/finding-log.ts';
import { TraceLog } from '../broker/diagnostics/trace.ts';
import type { NewTopic } from '../client/resources/topics.ts';
import { AdjustableClock } from '../common/platform/adjustable-clock.ts';
import { type Clock, SystemClock } from '../common/platform/clock.ts';
import { type Logger, silentLogger } from '../common/platform/logging/logger.ts';
import type { Init } from '../services/init/init.ts';
import { ConnectedConsumers } from './connected-consumers.ts';
import { loggerOf } from './console-logger.ts';
import { EarlierTopics } from './earlier-topics.ts';
import { Faults, type FaultsOptions } from './faults/faults.ts';
import { Heartbeats } from './heartbeats.ts';
import { IssuedSchemaIds } from './issued-schema-ids.ts';
import { loadInit } from './load-init.ts';
import type { KafkaRelease } from './releases/kafka-release.ts';
import { loadRelease } from './releases/load-release.ts';
import type { InternalOptions, Settings, StartOptions } from './start-options.ts';
import { newTopics } from './start-topics.ts';
import { TimerHint } from './timer-hint.ts';

/** What the brokers of an embedded target share. It outlives each of them. */
export interface SharedParts {
  /** The user's configs, on top of the defaults of a test broker. */
  readonly settings: Settings;
  /** Topics to create at startup and after each reset. */
  readonly topics: readonly NewTopic[];
  readonly init: Init | undefined;
  readonly release: KafkaRelease | undefined;
  /** Real time, for code that waits for the brokers. */
  readonly wallClock: Clock;
  /** The brokers' clock: `wallClock`, plus any time by which tests have advanced it. */
  readonly clock: AdjustableClock;
  readonly faults: Faults;
  readonly earlierTopics: EarlierTopics;
  readonly schemaIds: IssuedSchemaIds;
  readonly consumers: ConnectedConsumers;
  readonly heartbeats: Heartbeats;
  readonly timerHint: TimerHint;
  readonly diagnostics: TestDiagnostics;
  readonly defersHttp: boolean;
  readonly logger: Logger;
  readonly watchers: Set<() => void>;
  /** Calls the `watchers`. Call it whenever a broker's state changes. */
  readonly changed: () => void;
}

export async function createSharedParts(
  options: StartOptions & InternalOptions,
  { wallClock, defaults, disk }: { wallClock: Clock; defaults: Settings; disk: FaultsOptions['disk'] },
): Promise<SharedParts> {
  const { configs = {}, consumerClock } = options;
  const release = await loadRelease(options.kafkaVersion, configs, consumerClock);
  const registry = options.schemaRegistry ? { 'schema.registry.listeners': 'http://127.0.0.1:0' } : {};
  const clock = new AdjustableClock(wallClock);
  const watchers = new Set<() => void>();
  const logger = loggerOf(options.logger ?? silentLogger);
  const warn = (text: string): void =>
    options.logger === undefined ? process.emitWarning(text, 'SamsaWarning') : logger.warn({}, text);

  return {
    settings: { ...defaults, ...registry, ...configs },
    topics: newTopics(options.topics ?? {}, release),
    init: await loadInit(options.init, options.env),
    release,
    wallClock,
    clock,
    faults: new Faults({ clock, disk }),
    earlierTopics: new EarlierTopics(),
    schemaIds: new IssuedSchemaIds(),
    consumers: new ConnectedConsumers(consumerClock ?? new SystemClock()),
    heartbeats: new Heartbeats(consumerClock ?? wallClock),
    timerHint: new TimerHint(consumerClock ?? wallClock, warn),
    diagnostics: {
      trace: new TraceLog(),
      findings: new FindingLog(),
      created: new CreatedTopics(),
      needs: release?.needs,
    },
    defersHttp: options.defersHttp ?? false,
    logger,
    watchers,
    changed() {
      for (const callback of watchers) callback();
    },
  };
}
