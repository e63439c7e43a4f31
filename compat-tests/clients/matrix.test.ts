/** Each client writes with every codec, and every client reads all of the results. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import type { Service } from '../harness/service.ts';
import { HANG_MS } from '../harness/wait.ts';
import { CLIENTS, type ClientName, startClient } from './clients.ts';
import { CODECS } from './records.ts';
import { useBrokerUnderTest } from './scenarios.ts';

const broker = await useBrokerUnderTest();
const programs = new Map<ClientName, Service>();
const topicsOf = (client: ClientName): string[] => CODECS.map((codec) => `matrix.${client}.${codec}`);

beforeAll(() => {
  for (const client of CLIENTS) programs.set(client, startClient(client, broker.address));
});
afterAll(() => {
  for (const program of programs.values()) program.kill();
});

describe.each(CLIENTS)('%s', { timeout: HANG_MS }, (client) => {
  test.each(topicsOf(client))('%s written', async (topic) => {
    await programs.get(client)!.ask(`produce ${topic}`);
  });
});

describe.each(CLIENTS)('%s', { timeout: HANG_MS, concurrent: true }, (client) => {
  test.each(CLIENTS.flatMap(topicsOf))('%s read', { concurrent: false }, async (topic) => {
    await programs.get(client)!.ask(`consume ${topic}`);
  });
});
