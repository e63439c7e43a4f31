/** `samsa start --test`: runs an in-memory broker that tests in any language can control over HTTP. */

import { resolve } from 'node:path';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { Broker } from '../broker/node/broker.ts';
import { createFacade } from '../broker/node/create-facade.ts';
import { Mutex } from '../common/async/mutex.ts';
import { AdjustableClock } from '../common/platform/adjustable-clock.ts';
import { MemoryFileSystem } from '../common/platform/files/memory-file-system.ts';
import type { Logger } from '../common/platform/logging/logger.ts';
import { openTelemetry } from '../common/platform/open-telemetry.ts';
import { DefaultSandbox } from '../common/platform/workers/default-sandbox.ts';
import { InlineExecutor } from '../common/platform/workers/executor.ts';
import { EarlierTopics } from '../embedded/earlier-topics.ts';
import type { Fault } from '../embedded/fault.ts';
import { Faults } from '../embedded/faults.ts';
import { HttpServer } from '../services/http/server/http-server.ts';
import type { TestControls } from '../services/http/test-controls.ts';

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
      const resume = (): Promise<void> | undefined => earlierTopics.intercept(intercepted);
      return held === undefined ? resume() : held.then(resume);
    },
  });
  const resets = new Mutex();
  const controls = (http: () => HttpServer): TestControls => ({
    clock,
    // The cast is safe because `inject` validates the fault.
    inject: (fault) => faults.inject(fault as Fault),
    clearFaults: () => faults.clear(),
    reset() {
      return resets.run(async () => {
        faults.abandon();
        await http().reset();
        earlierTopics.add(await broker.reset());
      });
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
        broker: createFacade(broker, config),
        tracing,
        clock,
        logger: broker.loggerNamed('samsa.http'),
        tests: controls(() => http),
      });
      return http;
    },
  };
}
