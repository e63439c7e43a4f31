/**
 * A test case in which the node that runs the active controller receives expensive requests while another broker sends
 * it heartbeats.
 */

import assert from 'node:assert/strict';
import { startBroker } from '../../../harness/broker.ts';
import { freePort } from '../../../harness/ports.ts';
import { until } from '../../../harness/wait.ts';
import type { Case } from '../case.ts';
import { describeConfigs } from './describe-configs.ts';
import { manyEntries } from './many-entries.ts';

const port = await freePort();
const controller = `127.0.0.1:${await freePort()}`;
const loads = [describeConfigs, manyEntries.find(({ name }) => name.startsWith('Fetch '))!];

export const clusterHeartbeats: Case = {
  name: 'heavy requests concurrent with cluster heartbeats',
  broker: {
    port,
    settings: [
      `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://${controller}`,
      'controller.listener.names=CONTROLLER',
      // This session timeout is much shorter than Kafka's default of 9 s.
      'broker.session.timeout.ms=1000',
    ],
  },
  async run(broker) {
    const other = await startBroker({
      settings: [
        'process.roles=broker',
        'node.id=2',
        `controller.quorum.bootstrap.servers=${controller}`,
        'broker.heartbeat.interval.ms=250',
      ],
    });
    try {
      for (const load of loads) await load.run(broker);
      assert.doesNotMatch(broker.log, /fencing a broker: /);
    } finally {
      await other.close();
    }
    // To validate the test itself, check that the controller does detect a broker that really misses its heartbeats.
    const silent = await startBroker({
      settings: ['process.roles=broker', 'node.id=3', `controller.quorum.bootstrap.servers=${controller}`],
    });
    silent.signal('SIGSTOP');
    await until('the silent broker to be fenced', () => /fencing a broker: /.test(broker.log));
    await silent.kill();
  },
};
