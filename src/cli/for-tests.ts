/** `samsa start --test`: runs a broker in memory that tests in any language control over HTTP. */
import { resolve } from 'node:path';
import { Broker } from '../broker/broker.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { EarlierTopics } from '../embedded/earlier-topics.ts';
import type { Fault } from '../embedded/fault.ts';
import { Faults } from '../embedded/faults.ts';
import { HttpServer } from '../http/server/http-server.ts';
import type { TestControls } from '../http/test-controls.ts';
import { AdjustableClock } from '../platform/adjustable-clock.ts';
import { MemoryFileSystem } from '../platform/files/memory-file-system.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { openTelemetry } from '../platform/open-telemetry.ts';
import { DefaultSandbox } from '../platform/workers/default-sandbox.ts';
import { InlineExecutor } from '../platform/workers/executor.ts';

/** The same defaults as in `startBroker`. */
export const testDefaults: readonly string[] = [
  'http.listeners=http://localhost:8082',
  `log.dirs=${resolve('/samsa')}`,
  'offsets.topic.num.partitions=1',
  'samsa.fetch.max.wait.ms=50',
];

export async function runForTests(config: BrokerConfig, logger: Logger, onFatal: (failure: Error) => void) {
  const clock = new AdjustableClock();
  const fs = new MemoryFileSystem({ now: () => clock.now() });
  const faults = new Faults({ clock, disk: () => fs, ownClientId: '' });
  const earlierTopics = new EarlierTopics();
  const tracing = await openTelemetry();
  const broker = await Broker.start({
    config,
    logger,
    onFatal,
    tracing,
    clock,
    fs,
    executor: new InlineExecutor({ clock }),
    sandbox: new DefaultSandbox(logger),
    intercept: (intercepted) => {
      const held = faults.intercept(intercepted);
      const goOn = (): Promise<void> | undefined => earlierTopics.intercept(intercepted);
      return held === undefined ? goOn() : held.then(goOn);
    },
  });
  let resetDone: Promise<void> = Promise.resolve();
  const controls = (http: () => HttpServer): TestControls => ({
    clock,
    // `inject` validates the fault.
    inject: (fault) => faults.inject(fault as Fault),
    clearFaults: () => faults.clear(),
    reset() {
      const reset = resetDone.then(async () => {
        faults.abandon();
        await http().reset();
        earlierTopics.add(await broker.reset());
      });
      resetDone = reset.catch(() => {});
      return reset;
    },
  });
  return {
    boundListeners: broker.boundListeners,
    async stop() {
      faults.abandon();
      await broker.stop();
    },
    async startHttp() {
      const http: HttpServer = await HttpServer.start({
        config,
        broker,
        tracing,
        clock,
        logger: broker.loggerNamed('samsa.http'),
        tests: controls(() => http),
      });
      return http;
    },
  };
}
