/**
 * Real clients make each mistake on one broker, while their corrected twins run on another. The first broker must log
 * the finding, and the second must log nothing. Then consumers are killed and restarted.
 *
 * `-t 'kafkajs.*: latest'` selects a library and a name in mistakes.ts. `--short` runs a few mistakes per library.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, onTestFinished, test, vi } from 'vitest';
import { fullTest, isShort } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import {
  type Actor,
  type Actors,
  LIBRARIES,
  LIBRARY_NAMES,
  type Library,
  type Protocol,
  startActors,
  WAIT_MS,
} from './actors.ts';
import { contextOf, startTarget, type Target } from './context.ts';
import { forLibrary, MISTAKES } from './mistakes.ts';

const SHORT = {
  kafkajs: ['latest', 'retrying', 'shared-group', 'without-sasl'],
  librdkafka: ['typo', 'uncommitted', 'hashes', 'huge', 'restart'],
  java: ['slow', 'crashing'],
};
/** How long the twins keep running after their work: longer than any detector waits. */
const QUIET_MS = 15_000;

// The full form runs five mistakes at a time, each beside its twin.
vi.setConfig({ maxConcurrency: isShort ? 30 : 10 });

let wrong: Target;
let right: Target;
let actorsOf: Partial<Record<Library, Actors>>;

const titlesOf = (library: Library) => (isShort ? SHORT[library] : [...Object.keys(MISTAKES), 'restart']);
/** A JVM costs the most time, so the short form leaves KIP-848 to librdkafka. */
const protocolsOf = (library: Library): Protocol[] =>
  isShort && library === 'java' ? ['classic'] : LIBRARIES[library].protocols;
const secondsSince = (startMs: number) => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;

// In the short form, no two libraries make the same mistake, so they can share their brokers.
for (const libraries of isShort ? [LIBRARY_NAMES] : LIBRARY_NAMES.map((library) => [library])) {
  describe('findings', () => {
    beforeAll(async () => {
      [wrong, right] = await Promise.all([startTarget(), startTarget()]);
      return () => Promise.all([wrong.stop(), right.stop()]);
    });

    describe('mistakes', () => {
      beforeAll(async () => {
        actorsOf = {};
        for (const library of libraries) actorsOf[library] = await startActors(library);
        // Java has only one hash function, so its `hashes` takes the other from librdkafka.
        if (libraries.includes('java')) actorsOf.librdkafka ??= await startActors('librdkafka');
        return () => Promise.all(Object.values(actorsOf).map((actors) => actors.kill()));
      });

      for (const library of libraries) {
        for (const title of titlesOf(library).filter((each) => each !== 'restart')) {
          const protocols: Protocol[] = MISTAKES[title]!.isGroup ? protocolsOf(library) : ['classic'];
          for (const protocol of protocols) testMistake(library, protocol, title);
        }
      }

      test.each(libraries)('%s: the corrected applications caused no finding at all', () => {
        assert.deepEqual(right.logged(), []);
      });
    });

    for (const library of libraries.filter((each) => titlesOf(each).includes('restart'))) {
      for (const protocol of protocolsOf(library)) describe('restart', () => testRestart(library, protocol));
    }
  });
}

function testMistake(library: Library, protocol: Protocol, title: string): void {
  const mistake = MISTAKES[title]!;
  const code = forLibrary(mistake.code, library);
  const says = forLibrary(mistake.says, library);
  const what = `${library}${mistake.isGroup ? ` (${protocol})` : ''}: ${title}`;
  const started: Actor[] = [];
  let running = 0;

  /** Runs the mistake or its twin, and then `check`. The clients of both keep running until both have been checked. */
  async function run(isMistake: boolean, check: (logged: Target['logged']) => Promise<void>): Promise<void> {
    const broker = isMistake ? wrong : right;
    // The names differ enough not to be typos of each other.
    const name = `${isMistake ? 'wrong' : 'corrected'}.${protocol}.${title}.${title}`;
    running++;
    try {
      await mistake.run(contextOf(broker, actorsOf, { name, library, protocol, isMistake }, started));
      await check(() =>
        broker.logged().filter(({ msg }) => msg.includes(name) || (mistake.isAnonymous && says.test(msg))),
      );
    } finally {
      // A client that cannot connect may never stop. Its process is killed later.
      if (--running === 0) for (const actor of started.splice(0)) actor.stop().catch(() => {});
    }
  }

  test.concurrent(`${what} is named ${code}`, () =>
    run(true, async (logged) => {
      const startMs = performance.now();
      const isNamed = async () => {
        await sleep(250);
        return logged().find((line) => line.code === code && says.test(line.msg));
      };
      const line = await until(code, isNamed, WAIT_MS / 2).catch(() =>
        assert.fail(JSON.stringify({ logged: logged(), errors: started.map((actor) => actor.lastError()) })),
      );
      assert.deepEqual(
        logged().filter((other) => other.code !== undefined && other.code !== code),
        [],
      );
      console.log(`after ${secondsSince(startMs)}: ${line.msg}`);
    }));

  test.concurrent(`${what}, corrected, causes nothing`, () =>
    run(false, async (logged) => {
      await sleep(QUIET_MS);
      assert.deepEqual(logged(), []);
    }));
}

function testRestart(library: Library, protocol: Protocol): void {
  const name = `restart.${protocol}`;
  let first: Actors;
  let second: Actors;
  beforeAll(async () => {
    [first, second] = await Promise.all([startActors(library), startActors(library)]);
    return () => Promise.all([first.kill(), second.kill()]);
  });

  const contextIn = (actors: Actors) => contextOf(wrong, { [library]: actors }, { name, library, protocol });
  const consumeIn = (actors: Actors) =>
    contextIn(actors).consume({ id: name, commit: 'record', address: wrong.addresses.MAPPED });
  const memberIds = async () => (await wrong.describeGroup(name)).members.map(({ member }) => member);
  const removals = () => wrong.logged().filter(({ msg }) => msg.includes(`without leaving group ${name}`));

  test(`${library} (${protocol}): a consumer that only reconnects keeps its partitions`, async () => {
    const { topic, seed, stable } = contextIn(first);
    await topic();
    const consumer = consumeIn(first);
    const receive = async () => {
      const before = consumer.count('record');
      await seed(['a']);
      await consumer.when('record', before + 1);
    };
    await receive();
    const [member] = await memberIds();
    wrong.proxy.cut();
    await receive();
    // Only a join can cause a removal. This one also loads the successor's code, so that the time below is the
    // broker's.
    const visitor = contextIn(second).consume({ id: `${name}-visitor` });
    await stable(2);
    await visitor.stop();
    await stable(1);
    await receive();
    assert.deepEqual(removals(), []);
    // kafkajs restarts its consumer after some connection errors.
    if (library !== 'kafkajs') assert.deepEqual(await memberIds(), [member]);
  });

  test(`${library} (${protocol}): after kill -9, the successor does not wait for the session timeout`, () =>
    succeed(first, async () => second));

  fullTest(`${library} (${protocol}): nor does a successor in a new process`, () =>
    succeed(second, async () => {
      const third = await startActors(library);
      onTestFinished(third.kill);
      return third;
    }),
  );

  async function succeed(predecessor: Actors, startSuccessor: () => Promise<Actors>): Promise<void> {
    const before = removals().length;
    await predecessor.kill();
    await contextIn(predecessor).seed(['b']);
    const killedMs = performance.now();
    const successor = await startSuccessor();
    const startMs = performance.now();
    await consumeIn(successor).when('record');
    const took = `${secondsSince(startMs)} after the consumer was created, ${secondsSince(killedMs)} after the kill`;
    await until('the log line', () => removals().length > before, WAIT_MS / 4);
    console.log(`first record ${took}: ${removals().at(-1)!.msg}`);
  }
}
