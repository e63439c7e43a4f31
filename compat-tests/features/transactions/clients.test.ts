/**
 * Runs the scenarios of scenarios.ts with the unmodified transactional producers of eight clients.
 *
 * They commit, abort, fence a zombie and consume-transform-produce. Finally, every client reads what every client has
 * committed. Raw requests are in the `differential` suite, and `kafka-transactions` is in `tools`.
 *
 *   --against HOST:PORT  uses a running broker or cluster, such as Apache Kafka to validate the scenarios
 *   --clients java,…     selects clients
 */

import { afterAll, beforeAll, describe, test, vi } from 'vitest';
import { type Observer, observe } from '../../clients/kafkajs/observer.ts';
import type { Command } from '../../harness/commands.ts';
import { fresh } from '../../harness/random.ts';
import { startService } from '../../harness/service.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';
import { HANG_MS } from '../../harness/wait.ts';
import { programs } from './programs.ts';
import { type Processes, readByAll, readOverlapping, scenarios } from './scenarios.ts';

// The clients spend most of their time waiting, but two CPU cores still cannot run them all at once.
vi.setConfig({ maxConcurrency: 3, testTimeout: HANG_MS });

const options = suiteOptions({ against: { type: 'string' }, clients: { type: 'string' } });
const chosen = Object.entries(programs).filter(([name]) => options.clients?.split(',').includes(name) ?? true);
const address = options.against ?? (await useBroker()).address;
const clients = new Map<string, Processes>();
let observer: Observer;

beforeAll(async () => {
  for (const [name, install] of chosen) {
    const command: Command = [...install(), address];
    clients.set(name, { one: startService(name, command), other: startService(name, command) });
  }
  observer = await observe(address);
});

afterAll(async () => {
  for (const { one, other } of clients.values()) for (const service of [one, other]) service.kill();
  await observer.close();
});

describe.concurrent.each(chosen)('%s', (name) => {
  for (const [what, scenario] of Object.entries(scenarios)) {
    test(what, { concurrent: false }, () => scenario({ ...clients.get(name)!, topic }));
  }
});

test('every client reads what every client has written', () => readByAll(clients, topic));

test('every client drops the aborted records of overlapping transactions', () => readOverlapping(clients, topic));

async function topic(): Promise<string> {
  const name = fresh('transactions');
  await observer.admin.createTopics({ topics: [{ topic: name, numPartitions: 2 }], waitForLeaders: false });
  // Apache Kafka responds to CreateTopics before its broker has become the leader.
  await observer.ends(name);
  return name;
}
