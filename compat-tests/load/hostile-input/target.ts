/**
 * Starts the broker to be attacked, with SASL, ACLs and default limits, and a well-behaved client that measures its
 * latency.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type BrokerOptions, startBroker } from '../../harness/broker.ts';
import { TYPESCRIPT } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { memoryMib } from '../../harness/proc.ts';
import { fresh } from '../../harness/random.ts';
import { Raw, type Requester } from '../../harness/raw/connection.ts';
import { coordinatorReady } from '../../harness/raw/streams-member.ts';
import { until } from '../../harness/wait.ts';
import type { Report } from './healthy-client.ts';

/** The first user has no ACLs. The second has ACLs that allow everything. */
export const users = ['mallory', 'alice'] as const;
export const password = 'secret';

/** The types of resources in ACLs: topic, group, cluster, transactional ID, delegation token and user. */
const resourceTypes = [2, 3, 4, 5, 6, 7];

export type Target = Awaited<ReturnType<typeof startTarget>>;

export async function startTarget({ nodeArgs }: BrokerOptions = {}) {
  const ports = { plain: await freePort(), broker: await freePort(), controller: await freePort() };
  const accounts = [...users, 'node'].map((user) => `user_${user}="${password}"`).join(' ');
  const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="${password}" ${accounts};`;
  const broker = await startBroker({
    http: true,
    nodeArgs,
    port: ports.plain,
    settings: [
      `listeners=PLAINTEXT://127.0.0.1:${ports.plain},USERS://127.0.0.1:${ports.broker},CONTROLLER://127.0.0.1:${ports.controller}`,
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'controller.listener.names=CONTROLLER',
      'sasl.enabled.mechanisms=PLAIN',
      'sasl.mechanism.controller.protocol=PLAIN',
      `listener.name.users.plain.sasl.jaas.config=${jaas}`,
      `listener.name.controller.plain.sasl.jaas.config=${jaas}`,
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      // The unauthenticated listener is used only by the test setup and the healthy client.
      'super.users=User:ANONYMOUS;User:node',
      `delegation.token.secret.key=${password}`,
      'auto.create.topics.enable=false',
      'group.min.session.timeout.ms=1',
      'group.initial.rebalance.delay.ms=0',
      ...['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'].map(
        (topic) => `${topic}.num.partitions=1`,
      ),
    ],
  });
  const healthy = fork(folder('load/hostile-input/healthy-client.ts'), [broker.address, `${broker.pid}`], {
    execArgv: TYPESCRIPT,
  });
  const stop = async () => {
    healthy.kill('SIGKILL');
    await broker.end();
    await broker.close();
  };
  try {
    const { request } = await Raw.connect(broker.address, { responseTimeoutMs: 60_000 });
    const exited = once(healthy, 'exit').then(() => [{ error: 'the healthy client has exited' }]);
    const nextMessage = async (): Promise<Report> => (await Promise.race([once(healthy, 'message'), exited]))[0];
    await Promise.all([nextMessage(), prepare(request)]);
    const { clusterId } = await request('Metadata', 12, { topics: [] });
    return {
      url: broker.url,
      log: () => broker.log,
      ports,
      clusterId,
      request,
      stop,
      residentMib: () => memoryMib(broker.pid),
      /** The healthy client's worst latency and the broker's peak memory since the last call. */
      async measure() {
        healthy.send('report', () => {});
        const report = await nextMessage();
        const peakMib = memoryMib(broker.pid, 'VmHWM');
        // Reset the peak resident memory that the kernel reports for the broker (see proc(5)).
        writeFileSync(`/proc/${broker.pid}/clear_refs`, '5');
        return { ...report, peakMib };
      },
      /** Creates the topics that the requests in the fuzz corpus refer to. */
      async newScene() {
        const name = fresh('t').replaceAll('-', '');
        const topics = [name, `${name}-b`].map((each) => ({ name: each, numPartitions: 2, replicationFactor: 1 }));
        const created = await request('CreateTopics', 7, { topics, timeoutMs: 30_000 });
        const topicIds = created.topics.map(({ topicId }) => topicId);
        return { name, directory: broker.data, topicIds, learnt: {} };
      },
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Creates the ACLs for the privileged user, and makes the broker load its coordinators. */
async function prepare(request: Requester) {
  const creations = resourceTypes.map((resourceType) => ({
    resourceType,
    resourceName: resourceType === 4 ? 'kafka-cluster' : '*',
    resourcePatternType: 3,
    principal: `User:${users[1]}`,
    host: '*',
    operation: 2,
    permissionType: 3,
  }));
  const { results } = await request('CreateAcls', 3, { creations });
  if (results.some(({ errorCode }) => errorCode !== 0)) throw new Error(`CreateAcls: ${JSON.stringify(results)}`);
  await coordinatorReady(request, 'ready');
  await until('the transaction coordinator', async () => {
    await request('FindCoordinator', 4, { keyType: 1, coordinatorKeys: ['ready'] });
    return (
      (await request('InitProducerId', 2, { transactionalId: 'ready', transactionTimeoutMs: 1000 })).errorCode === 0
    );
  });
}
