import type { RunningParts } from '../../common/async/running-parts.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { DeferredDispatcher } from '../dispatch/deferred-dispatcher.ts';
import type { SocketServer } from '../network/server.ts';
import type { BrokerPorts } from '../ports.ts';

/** How long a starting broker holds its clients. With their backoff, they reach another broker within 3 seconds. */
const HOLD_MS = 1500;

export interface SlowStartOptions {
  readonly sockets: SocketServer;
  readonly clientDispatcher: DeferredDispatcher;
  /** Whether this node is the whole cluster. Its clients have nowhere else to go, so they keep waiting. */
  readonly isAlone: () => boolean;
  readonly waitsFor: () => string;
}

/**
 * Makes clients try their other bootstrap servers if a broker takes long to start. Apache Kafka refuses connections
 * until it is ready, but Samsa binds its ports first, and defers the requests that arrive during a quick start.
 */
export function turnClientsAwayIfSlow(
  { livenessClock: clock, loggers }: BrokerPorts,
  { sockets, clientDispatcher, isAlone, waitsFor }: SlowStartOptions,
  running: RunningParts,
): void {
  const logger = loggers.named('samsa.network');
  const repeated = new RepeatedWarnings(clock);
  const isUnavailable = (): boolean => !clientDispatcher.isReady && !isAlone();

  const turnsAway = (): boolean => {
    if (!isUnavailable()) return false;
    const message = `refusing clients until this broker has started: it is waiting for ${waitsFor()}`;
    repeated.warn(message, (leftOut) => logger.info({ leftOut }, message));
    return true;
  };

  const timer = clock.after(HOLD_MS, () => {
    sockets.turnsAway = turnsAway;
    if (isUnavailable()) sockets.disconnectClients('the broker is still starting');
  });
  running.add('the startup timer', () => timer.cancel());
}
