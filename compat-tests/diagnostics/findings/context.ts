/** A broker with every kind of listener that a client can get wrong, and what the scenarios can do with it. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { startBroker } from '../../harness/broker.ts';
import { type BodyOf, fetchJson } from '../../harness/http.ts';
import { freePort } from '../../harness/ports.ts';
import { tlsListener } from '../../harness/tls.ts';
import { until } from '../../harness/wait.ts';
import {
  type Actor,
  type ActorCommand,
  type Actors,
  type ConsumeOptions,
  type Library,
  type ProduceOptions,
  type Protocol,
  WAIT_MS,
} from './actors.ts';

export type Target = Awaited<ReturnType<typeof startTarget>>;
export type Context = ReturnType<typeof contextOf>;

/** What the terminal would show: the findings, and any failure of the diagnostics. */
export function findingsIn(log: string): { level: string; code?: string; msg: string }[] {
  return (log.match(/^\{.*("samsa\.findings"|an observer failed).*\}$/gm) ?? []).map((line) => JSON.parse(line));
}

/** Forwards a port, and can cut all its connections. */
async function startProxy(port: number, target: number) {
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const upstream = connect(target, '127.0.0.1');
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      sockets.add(from);
      from
        .on('error', () => {})
        .on('close', () => to.destroy())
        .pipe(to);
    }
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return { cut: () => sockets.forEach((socket) => void socket.destroy()), close: () => server.close() };
}

export async function startTarget() {
  const tls = await tlsListener();
  const [port, sasl, broken, nowhere, mapped, proxied] = await Promise.all([
    freePort(),
    freePort(),
    freePort(),
    freePort(),
    freePort(),
    freePort(),
  ]);
  const addresses = {
    PLAINTEXT: `127.0.0.1:${port}`,
    SSL: tls.address,
    SASL_PLAINTEXT: `127.0.0.1:${sasl}`,
    BROKEN: `127.0.0.1:${broken}`,
    MAPPED: `127.0.0.1:${proxied}`,
  };
  const advertised = { ...addresses, BROKEN: `127.0.0.1:${nowhere}` };
  const samsa = await startBroker({
    port,
    http: true,
    listeners: [
      ...tls.listeners,
      { name: 'SASL_PLAINTEXT', port: sasl, protocol: 'SASL_PLAINTEXT' },
      { name: 'BROKEN', port: broken, protocol: 'PLAINTEXT' },
      { name: 'MAPPED', port: mapped, protocol: 'PLAINTEXT' },
    ],
    startTimeoutMs: WAIT_MS,
    stopTimeoutMs: WAIT_MS,
    settings: [
      'samsa.diagnostics=full',
      'samsa.group.remove.disconnected.members=true',
      'samsa.log.level=warn',
      'offsets.topic.num.partitions=1',
      'transaction.state.log.num.partitions=1',
      `advertised.listeners=${Object.entries(advertised).map((listener) => listener.join('://'))}`,
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${tls.keystore}`,
      'sasl.enabled.mechanisms=PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";',
      'http.authentication.method=NONE',
    ],
  });
  const proxy = await startProxy(proxied, mapped);
  const kafka = new kafkajs.Kafka({
    clientId: 'suite',
    brokers: [samsa.address],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: WAIT_MS,
    requestTimeout: WAIT_MS,
  });
  const admin = kafka.admin();
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await Promise.all([admin.connect(), producer.connect()]);
  return {
    addresses,
    ca: tls.truststore,
    admin,
    producer,
    url: samsa.url,
    proxy,
    describeGroup: (group: string) => fetchJson<BodyOf<'groupDetails'>>(`${samsa.url}/groups/${group}`),
    logged: () => findingsIn(samsa.log),
    async stop() {
      await Promise.all([admin.disconnect(), producer.disconnect()]);
      proxy.cut();
      proxy.close();
      await samsa.close();
    },
  };
}

interface Identity {
  readonly name: string;
  readonly library: Library;
  readonly protocol: Protocol;
  readonly isMistake?: boolean;
}

/** What a scenario of mistakes.ts can do. The clients that it starts are added to `started`. */
export function contextOf(
  { addresses, ca, admin, producer, url, describeGroup }: Target,
  actorsOf: Partial<Record<Library, Actors>>,
  { name, library, protocol, isMistake = false }: Identity,
  started: Actor[] = [],
) {
  let clients = 0;
  const start = (command: Omit<ActorCommand, 'id'>, by = library) => {
    const actor = actorsOf[by]!.start({
      id: `${name}-${'abcdef'[clients++]}`,
      address: addresses.PLAINTEXT,
      ...command,
    });
    started.push(actor);
    return actor;
  };
  return {
    name,
    library,
    isMistake,
    addresses,
    admin,
    ca,
    topic: (numPartitions = 1, topic = name, configs: Record<string, string> = {}) => {
      const configEntries = Object.entries(configs).map(([config, value]) => ({ name: config, value }));
      return admin.createTopics({
        waitForLeaders: false,
        timeout: WAIT_MS,
        topics: [{ topic, numPartitions, configEntries }],
      });
    },
    seed: (values: string[], topic = name) => producer.send({ topic, messages: values.map((value) => ({ value })) }),
    consume: (options?: ConsumeOptions) =>
      start({ do: 'consume', group: name, topics: name, protocol, commit: 'batch', ...options }),
    produce: (options: ProduceOptions, by?: Library) => start({ do: 'produce', topic: name, ...options }, by),
    async register(subject: string) {
      const headers = { 'content-type': 'application/json' };
      const body = JSON.stringify({ schema: '"string"' });
      // The registry responds with an error while it is creating its topic.
      const register = async () =>
        (await fetchJson<{ id?: number }>(`${url}/subjects/${subject}/versions`, { method: 'POST', headers, body })).id;
      return until(`the subject ${subject}`, register, WAIT_MS);
    },
    async stable(size: number, group = name) {
      const isStable = async () => {
        await sleep(500);
        const { state, members } = await describeGroup(group);
        return state === 'Stable' && members.length === size;
      };
      await until(`${size} members in ${group}`, isStable, WAIT_MS);
    },
  };
}
