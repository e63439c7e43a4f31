/**
 * Real clients make each mistake on one broker, while their corrected twins run on another. The first broker must log
 * the finding, and the second must log nothing. Then consumers are killed and restarted.
 *
 *   --libraries kafkajs,java   default: all three
 *   --only latest,restart      the names in mistakes.mjs, and `restart`
 *   --parallel 5               how many mistakes run at a time
 *   --short                    a few mistakes per library
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import kafkajs from 'kafkajs';
import { generate } from 'selfsigned';
import { startSamsa } from '../../harness/broker.ts';
import { freePort } from '../../harness/ports.ts';
import { leave, until } from '../../harness/wait.ts';
import { LIBRARIES, startActors, WAIT_MS } from './actors.mjs';
import { MISTAKES } from './mistakes.mjs';

const SHORT = {
  kafkajs: ['latest', 'retrying', 'shared-group', 'without-sasl'],
  librdkafka: ['typo', 'uncommitted', 'hashes', 'huge', 'restart'],
  java: ['slow', 'crashing'],
};
/** How long the twins keep running after their work: longer than any detector waits. */
const QUIET_MS = 15_000;

const { values: flags } = parseArgs({
  options: {
    libraries: { type: 'string' },
    only: { type: 'string' },
    short: { type: 'boolean' },
    parallel: { type: 'string', default: '5' },
  },
});
const directory = mkdtempSync(join(tmpdir(), 'samsa-findings-'));
const ca = join(directory, 'ca.pem');
const { private: key, cert } = await generate([{ name: 'commonName', value: 'localhost' }]);
writeFileSync(ca, cert);
writeFileSync(join(directory, 'keystore.pem'), key + cert);

/** Forwards a port, and can cut all its connections. */
async function startProxy(port, target) {
  const sockets = new Set();
  const server = createServer((client) => {
    const upstream = connect(target, '127.0.0.1');
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ]) {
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

async function startBroker() {
  const ports = {};
  for (const name of ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'BROKEN', 'MAPPED', 'nowhere', 'proxy', 'http'])
    ports[name] = await freePort();
  const listeners = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'BROKEN', 'MAPPED'];
  const addressesAt = (given) =>
    Object.fromEntries(listeners.map((name) => [name, `${name === 'SSL' ? 'localhost' : '127.0.0.1'}:${given[name]}`]));
  const list = (addresses) => Object.entries(addresses).map((listener) => listener.join('://'));
  const samsa = await startSamsa({
    home: { port: ports.PLAINTEXT },
    startLimitMs: WAIT_MS,
    stopLimitMs: WAIT_MS,
    settings: [
      ...['samsa.diagnostics=full', 'samsa.group.remove.disconnected.members=true', 'samsa.log.level=warn'],
      ...['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1'],
      `listeners=${list(addressesAt(ports))}`,
      `advertised.listeners=${list(addressesAt({ ...ports, BROKEN: ports.nowhere, MAPPED: ports.proxy }))}`,
      `listener.security.protocol.map=${listeners.map((name) => `${name}:${/BROKEN|MAPPED/.test(name) ? 'PLAINTEXT' : name}`)},CONTROLLER:PLAINTEXT`,
      ...['ssl.keystore.type=PEM', `ssl.keystore.location=${join(directory, 'keystore.pem')}`],
      'sasl.enabled.mechanisms=PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";',
      'http.authentication.method=NONE',
      `http.listeners=http://127.0.0.1:${ports.http}`,
    ],
  });
  const proxy = await startProxy(ports.proxy, ports.MAPPED);
  const kafka = new kafkajs.Kafka({
    clientId: 'suite',
    brokers: [samsa.address],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: WAIT_MS,
    requestTimeout: WAIT_MS,
  });
  const [admin, producer] = [
    kafka.admin(),
    kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner }),
  ];
  await Promise.all([admin.connect(), producer.connect()]);
  const http = (path, init) => fetch(`http://127.0.0.1:${ports.http}${path}`, init).then((response) => response.json());
  await until('HTTP', () => http('/ready').catch(() => false), WAIT_MS);
  return {
    addresses: addressesAt({ ...ports, MAPPED: ports.proxy }),
    admin,
    producer,
    http,
    proxy,
    /** What the terminal would show: the findings, and any failure of the diagnostics. */
    logged: () =>
      (samsa.log().match(/^\{.*("samsa\.findings"|an observer failed).*\}$/gm) ?? []).map((line) => JSON.parse(line)),
    async stop() {
      await Promise.all([admin.disconnect(), producer.disconnect()]);
      proxy.cut();
      proxy.close();
      await samsa.stop();
    },
  };
}

/** What a scenario can do. See mistakes.mjs. */
function contextOf(
  { addresses, admin, producer, http },
  actorsOf,
  { name, library, protocol, isMistake },
  started = [],
) {
  let clients = 0;
  const start = (command, by = library) => {
    started.push(
      actorsOf[by].start({ id: `${name}-${'abcdef'[clients++]}`, address: addresses.PLAINTEXT, ...command }),
    );
    return started.at(-1);
  };
  return {
    name,
    library,
    isMistake,
    addresses,
    admin,
    ca,
    topic: (numPartitions = 1, topic = name, configs = {}) => {
      const configEntries = Object.entries(configs).map(([config, value]) => ({ name: config, value }));
      return admin.createTopics({
        waitForLeaders: false,
        timeout: WAIT_MS,
        topics: [{ topic, numPartitions, configEntries }],
      });
    },
    seed: (values, topic = name) => producer.send({ topic, messages: values.map((value) => ({ value })) }),
    consume: (options) => start({ do: 'consume', group: name, topics: name, protocol, commit: 'batch', ...options }),
    produce: (options, by) => start({ do: 'produce', topic: name, ...options }, by),
    async register(subject) {
      const headers = { 'content-type': 'application/json' };
      const body = JSON.stringify({ schema: '"string"' });
      // The registry responds with an error while it is creating its topic.
      const register = async () => (await http(`/subjects/${subject}/versions`, { method: 'POST', headers, body })).id;
      return until(`the subject ${subject}`, register, WAIT_MS);
    },
    async stable(size, group = name) {
      const isStable = async () => {
        await sleep(500);
        const { state, members } = await http(`/groups/${group}`);
        return state === 'Stable' && members.length === size;
      };
      await until(`${size} members in ${group}`, isStable, WAIT_MS);
    },
  };
}

async function check(what, work) {
  try {
    const detail = await work();
    console.log(`ok ${what}${detail ? `\n# ${detail}` : ''}`);
  } catch (failure) {
    process.exitCode = 1;
    console.log(`not ok ${what}: ${String(failure?.message ?? failure).replaceAll('\n', ' | ')}`);
  }
}

const secondsSince = (startMs) => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
const forLibrary = (value, library) => (value.other === undefined ? value : (value[library] ?? value.other));

async function runMistake(library, protocol, title, [wrong, right], actorsOf) {
  const mistake = MISTAKES[title];
  const [code, says] = [forLibrary(mistake.code, library), forLibrary(mistake.says, library)];
  const what = `${library}${mistake.isGroup ? ` (${protocol})` : ''}: ${title}`;
  // The names differ enough not to be typos of each other.
  const nameOf = (isMistake) => `${isMistake ? 'wrong' : 'corrected'}.${protocol}.${title}.${title}`;
  const started = [];
  const run = (broker, isMistake) =>
    mistake.run(contextOf(broker, actorsOf, { name: nameOf(isMistake), library, protocol, isMistake }, started));
  const about = (broker, isMistake) =>
    broker.logged().filter(({ msg }) => msg.includes(nameOf(isMistake)) || (mistake.isAnonymous && says.test(msg)));
  await Promise.all([
    check(`${what} is named ${code}`, async () => {
      await run(wrong, true);
      const startMs = performance.now();
      const isNamed = async () => {
        await sleep(250);
        return about(wrong, true).find((line) => line.code === code && says.test(line.msg));
      };
      const line = await until(code, isNamed, WAIT_MS / 2).catch(() =>
        assert.fail(JSON.stringify({ logged: about(wrong, true), errors: started.map((actor) => actor.lastError()) })),
      );
      assert.deepEqual(
        about(wrong, true).filter((other) => other.code !== undefined && other.code !== code),
        [],
      );
      return `after ${secondsSince(startMs)}: ${line.msg}`;
    }),
    check(`${what}, corrected, causes nothing`, async () => {
      await run(right, false);
      await sleep(QUIET_MS);
      assert.deepEqual(
        about(right, false).map(({ msg }) => msg),
        [],
      );
    }),
  ]);
  // A client that cannot connect may never stop. Its process is killed later.
  for (const actor of started) actor.stop().catch(() => {});
}

async function runRestart(library, protocol, broker) {
  const name = `restart.${protocol}`;
  const processes = await Promise.all([startActors(library), startActors(library)]);
  const [first, second] = processes.map((actors) =>
    contextOf(broker, { [library]: actors }, { name, library, protocol }),
  );
  const options = { id: name, commit: 'record', address: broker.addresses.MAPPED };
  const memberIds = async () => (await broker.http(`/groups/${name}`)).members.map(({ member }) => member);
  const removals = () => broker.logged().filter(({ msg }) => msg.includes(`without leaving group ${name}`));
  await check(`${library} (${protocol}): a consumer that only reconnects keeps its partitions`, async () => {
    await first.topic();
    const consumer = first.consume(options);
    const receive = async () => {
      const before = consumer.count('record');
      await first.seed(['a']);
      await consumer.when('record', before + 1);
    };
    await receive();
    const [member] = await memberIds();
    broker.proxy.cut();
    await receive();
    // Only a join can cause a removal. This one also loads the successor's code, so that the time below is the broker's.
    const visitor = second.consume({ id: `${name}-visitor` });
    await first.stable(2);
    await visitor.stop();
    await first.stable(1);
    await receive();
    assert.deepEqual(removals(), []);
    // kafkajs restarts its consumer after some connection errors.
    if (library !== 'kafkajs') assert.deepEqual(await memberIds(), [member]);
  });
  const succeed = async (predecessor, startSuccessor) => {
    const before = removals().length;
    await predecessor.kill();
    await first.seed(['b']);
    const killedMs = performance.now();
    const successor = await startSuccessor();
    const startMs = performance.now();
    await successor.consume(options).when('record');
    const took = `${secondsSince(startMs)} after the consumer was created, ${secondsSince(killedMs)} after the kill`;
    await until('the log line', () => removals().length > before, WAIT_MS / 4);
    return `first record ${took}: ${removals().at(-1).msg}`;
  };
  await check(`${library} (${protocol}): after kill -9, the successor does not wait for the session timeout`, () =>
    succeed(processes[0], () => second),
  );
  if (!flags.short)
    await check(`${library} (${protocol}): nor does a successor in a new process`, () =>
      succeed(processes[1], async () => {
        processes.push(await startActors(library));
        return contextOf(broker, { [library]: processes[2] }, { name, library, protocol });
      }),
    );
  await Promise.all(processes.map((actors) => actors.kill()));
}

async function runLibrary(library, brokers) {
  const chosen = flags.only?.split(',') ?? (flags.short ? SHORT[library] : [...Object.keys(MISTAKES), 'restart']);
  const titles = chosen.filter((title) => title !== 'restart');
  // A JVM costs the most time, so the short form leaves KIP-848 to librdkafka.
  const protocols = flags.short && library === 'java' ? ['classic'] : LIBRARIES[library].protocols;
  const actorsOf = { [library]: await startActors(library) };
  if (titles.includes('hashes') && library === 'java') actorsOf.librdkafka = await startActors('librdkafka');
  const runs = titles.flatMap((title) =>
    (MISTAKES[title].isGroup ? protocols : ['classic']).map((protocol) => ({ title, protocol })),
  );
  const waiting = [...runs];
  const work = async () => {
    for (let run = waiting.shift(); run !== undefined; run = waiting.shift())
      await runMistake(library, run.protocol, run.title, brokers, actorsOf);
  };
  await Promise.all(Array.from({ length: Number(flags.parallel) }, work));
  await check(`${library}: the corrected applications caused no finding at all`, () =>
    assert.deepEqual(
      brokers[1].logged().map(({ msg }) => msg),
      [],
    ),
  );
  await Promise.all(Object.values(actorsOf).map((actors) => actors.kill()));
  if (chosen.includes('restart')) for (const protocol of protocols) await runRestart(library, protocol, brokers[0]);
}

const libraries = flags.libraries?.split(',') ?? Object.keys(LIBRARIES);
try {
  // In the short form, no two libraries make the same mistake, so they can share their brokers.
  for (const together of flags.short ? [libraries] : libraries.map((library) => [library])) {
    const brokers = await Promise.all([startBroker(), startBroker()]);
    try {
      await Promise.all(together.map((library) => runLibrary(library, brokers)));
    } finally {
      await Promise.all(brokers.map((broker) => broker.stop()));
    }
  }
} finally {
  rmSync(directory, { recursive: true });
}
leave();
