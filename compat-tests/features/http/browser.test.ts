/**
 * Tests server-sent events and WebSockets in headless Chromium. Pages resume after a broker is killed and restarted,
 * and end up with exactly the log's contents. A group member may receive only uncommitted records twice. A page that
 * stops reading uses bounded broker memory. A front end on another port has full access if
 * `access.control.allow.origin` lists it.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Browser, launch, type Page } from 'puppeteer-core';
import { beforeAll, test } from 'vitest';
import { chromiumOptions } from '../../harness/chromium.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { freePort } from '../../harness/ports.ts';
import { memoryBytes } from '../../harness/proc.ts';
import { fullTest, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import {
  openEvents,
  openMember,
  openSocket,
  openSocketAtLatest,
  type PageState,
  prepare,
  roundTrip,
} from './in-page.ts';

declare const window: PageState;

const killsEach = 2;
const recordsBetweenKills = 300;
/**
 * The total data size is far larger than the socket buffers plus one read, so any buffering in the broker would show up
 * in its memory usage.
 */
const slowRecords = 9000;
const slowRecordBytes = 16_000;
const slowMemoryLimitBytes = 64 * 1024 * 1024;
const slowMs = 4000;
const allLimitMs = 120_000;
/** The session timeout: how long a group waits for its former members after the broker has been killed. */
const sessionMs = 3000;

/** Serves a page from another origin, like a development server. */
const frontEnd = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html>'));
const frontEndPort = await freePort();
const frontEndUrl = `http://localhost:${frontEndPort}`;
const settings = [
  `access.control.allow.origin=${frontEndUrl}`,
  'group.consumer.min.heartbeat.interval.ms=500',
  'group.consumer.heartbeat.interval.ms=500',
  'group.consumer.min.session.timeout.ms=1000',
  `group.consumer.session.timeout.ms=${sessionMs}`,
];
const broker = await useBroker({ http: true, settings });
const { url } = broker;
let browser: Browser;

beforeAll(async () => {
  await once(frontEnd.listen(frontEndPort, 'localhost'), 'listening');
  browser = await launch({ ...chromiumOptions(), headless: 'shell' });
  return () => browser.close();
});

test('a web page served from another port can produce, stream events and open a WebSocket', () =>
  fromAnotherPort('other'));

test('a WebSocket resumes without lost or duplicate records after the broker is killed twice', () =>
  throughKills('ws', openSocket));

fullTest('an EventSource resumes without lost or duplicate records after the broker is killed twice', () =>
  throughKills('sse', openEvents),
);

fullTest(
  'a WebSocket that starts at the latest offset resumes after the broker is killed, even if no record had arrived before the kill',
  () => fromLatest('latest'),
);

fullTest(
  'when the broker is killed twice, a group member misses no records, and only uncommitted records are redelivered',
  () => asMember('group'),
);

fullTest('broker memory stays bounded when a page stops reading from its WebSocket', () =>
  slowPage('slow-ws', openSocket),
);

fullTest('broker memory stays bounded when a page stops reading from its EventSource', () =>
  slowPage('slow-sse', openEvents),
);

async function fromAnotherPort(topic: string) {
  const page = await browser.newPage();
  await page.goto(frontEndUrl);
  await page.evaluate(roundTrip, url, topic);
  await page.close();
}

/** Writes records while the broker is killed and restarted. The page must end up with the log's contents. */
async function throughKills(topic: string, open: (path: string) => void) {
  await post(`${url}/topics`, { name: topic, partitions: 2 });
  const page = await newPage();
  await page.evaluate(open, `/topics/${topic}`);
  await writeThroughKills(topic);
  await holdsExactly(page, await consumeAll(topic));
  await page.close();
}

/**
 * Tests a page that starts at the latest offset. The broker is killed and the first new record is written after the
 * page has received its start position, but before it has received any records.
 */
async function fromLatest(topic: string) {
  await post(`${url}/topics`, { name: topic, partitions: 2 });
  for (const partition of [0, 0, 1]) await post(`${url}/produce`, { topic, partition, value: 'before' });
  const before = await consumeAll(topic);
  const page = await newPage();
  await page.evaluate(openSocketAtLatest, `/topics/${topic}`);
  await until('the page to know its start offsets', () => page.evaluate(() => Object.keys(window.next).length === 2));
  await broker.restart();
  for (const partition of [0, 1]) await post(`${url}/produce`, { topic, partition, value: 'first' });
  await writeThroughKills(topic);
  const all = await consumeAll(topic);
  await holdsExactly(
    page,
    all.filter((each) => !before.includes(each)),
  );
  await page.close();
}

/** Asserts that the page ends up with exactly the expected records, in order within each partition. */
async function holdsExactly(page: Page, wanted: string[]) {
  await until('the page to receive all records', async () => (await seen(page)).length >= wanted.length, allLimitMs);
  await sleep(500);
  const got = await seen(page);
  const byPartition = (list: string[]) =>
    [0, 1].map((partition) => list.filter((each) => each.startsWith(`${partition}:`)));
  assert.deepEqual(byPartition(got), byPartition(wanted));
}

/**
 * Checks at-least-once delivery with minimal duplicates. After each assignment, the page resumes from the group's
 * committed offset. That offset must be no lower than the last commit reported to the page, and no higher than what the
 * page has acknowledged. From there, the page receives each record once, in order. The only duplicates are therefore
 * records that were delivered before a kill and not yet reported as committed.
 */
async function asMember(topic: string) {
  await post(`${url}/topics`, { name: topic, partitions: 2 });
  const page = await newPage();
  await page.evaluate(openMember, `/topics/${topic}`);
  await until('the page to be a member', () => page.evaluate(() => window.events.length > 0), allLimitMs);
  const wasGiven = (kills: number) =>
    page.evaluate((times) => {
      const types = window.events.map(({ type }) => type);
      const isGiven = types.filter((type) => type === 'assigned').length > times;
      return isGiven && types.lastIndexOf('position') > types.lastIndexOf('assigned');
    }, kills);
  // Each kill happens after the page has committed some records but before it has processed all of them.
  await writeThroughKills(topic, (kills) => until('a position', () => wasGiven(kills), allLimitMs));
  const inLog = await consumeAll(topic);
  const ends = [0, 1].map((partition) => inLog.filter((each) => each.startsWith(`${partition}:`)).length);
  const ended = ends.map((end, partition) => `${partition}:${end}`).join();
  await until('all to be committed', () => page.evaluate((at) => window.told === at, ended), allLimitMs);
  const events = await page.evaluate(() => window.events);
  const records = new Map(inLog.map((each) => [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)]));
  const state = [0, 1].map(() => ({ told: 0, next: -1, acknowledged: new Set(), delivered: new Set() }));
  let again = 0;
  let assignments = 0;
  for (const event of events) {
    if (event.type === 'position') for (const [at, told] of event.offsets) state[at]!.told = told;
    else if (event.type === 'ack') state[event.partition]!.acknowledged.add(event.offset);
    else if (event.type === 'assigned') {
      assignments++;
      for (const [at, from] of event.offsets) {
        const { told, acknowledged } = state[at]!;
        if (from < told) throw new Error(`${at}:${told} was reported as committed, but reading resumed at ${from}`);
        for (let below = 0; below < from; below++) {
          if (!acknowledged.has(below)) throw new Error(`${at}:${below} was not acknowledged, but was skipped`);
        }
        state[at]!.next = from;
      }
    } else {
      assert.equal(event.type, 'message');
      const { partition, offset, value } = event;
      const of = state[partition]!;
      if (offset !== of.next) throw new Error(`${partition}:${offset} arrived, expected offset ${of.next}`);
      if (records.get(`${partition}:${offset}`) !== value) {
        throw new Error(`${partition}:${offset} has the wrong content`);
      }
      if (of.delivered.has(offset)) again++;
      of.delivered.add(offset);
      of.next++;
    }
  }
  state.forEach(({ delivered }, partition) => {
    if (delivered.size !== ends[partition]) throw new Error(`${delivered.size} of ${ends[partition]} were delivered`);
  });
  if (assignments < killsEach + 1) throw new Error(`${assignments} assignments for ${killsEach} kills`);
  console.log(`${topic}: ${inLog.length} records, ${again} of them twice, ${assignments} assignments`);
  await page.close();
}

/**
 * Writes records while the broker is killed and restarted. Every record ends up in the log unless its write failed
 * because the broker died. `isReady` resolves when the broker may be killed.
 */
async function writeThroughKills(topic: string, isReady?: (kills: number) => Promise<unknown>) {
  const acknowledged = [];
  let written = 0;
  for (let kills = 0; kills <= killsEach; kills++) {
    for (const end = written + recordsBetweenKills; written < end; written++) {
      const value = String(written);
      // A write that was in flight when the broker died may or may not be in the log. It is not retried.
      const response = await post(`${url}/produce`, { topic, partition: written % 2, value }).catch(() => null);
      if (response !== null) acknowledged.push(value);
    }
    if (kills === killsEach) continue;
    await isReady?.(kills);
    const last = post(`${url}/produce`, { topic, partition: 0, value: `last ${kills}` }).catch(() => null);
    await broker.restart();
    await last;
  }
  const values = new Set((await consumeAll(topic)).map((each) => each.slice(each.indexOf('=') + 1)));
  const lost = acknowledged.filter((value) => !values.has(value));
  if (lost.length > 0) throw new Error(`${lost.length} acknowledged records are not in the log`);
  if (acknowledged.length < recordsBetweenKills * killsEach) {
    throw new Error(`only ${acknowledged.length} were written`);
  }
}

/**
 * Checks the broker's memory usage with a page that blocks its main thread after receiving the first record, which
 * makes the browser stop reading.
 */
async function slowPage(topic: string, open: (path: string) => void) {
  await post(`${url}/topics`, { name: topic, partitions: 1, configs: { 'max.message.bytes': 10_000_000 } });
  const records = Array.from({ length: 100 }, () => ({ value: 'x'.repeat(slowRecordBytes) }));
  for (let written = 0; written < slowRecords; written += records.length) {
    await post(`${url}/produce`, { topic, records });
  }
  // Restart the broker first, because memory that it allocated for the writes would otherwise mask any growth.
  await broker.restart();
  const before = memoryBytes(broker.pid);
  const page = await newPage();
  let most = before;
  const look = setInterval(() => {
    most = Math.max(most, memoryBytes(broker.pid));
  }, 50);
  await page.evaluate((ms) => {
    window.busyMs = ms;
  }, slowMs);
  await page.evaluate(open, `/topics/${topic}`);
  await until('the page to have been busy', () => page.evaluate(() => window.busyMs === 0), allLimitMs);
  clearInterval(look);
  const grown = most - before;
  console.log(
    `${topic}: resident memory grew by ${(grown / 1e6).toFixed(1)} MB of ${((slowRecords * slowRecordBytes) / 1e6).toFixed(0)} MB waiting`,
  );
  if (grown > slowMemoryLimitBytes) throw new Error(`the broker grew by ${grown} bytes`);
  await until(
    'the page to receive all records',
    async () => (await page.evaluate(() => window.count)) >= slowRecords,
    allLimitMs,
  );
  await page.close();
}

async function newPage() {
  const page = await browser.newPage();
  // The page only has to be on the broker's origin, so any URL of the broker works.
  await page.goto(`${url}/health`);
  await page.evaluate(prepare);
  return page;
}

function seen(page: Page) {
  return page.evaluate(() => window.seen);
}

async function consumeAll(topic: string) {
  const all = [];
  for (let offset = 'earliest'; ;) {
    const { messages, next } = await fetchJson<BodyOf<'page'>>(
      `${url}/consume?topic=${topic}&offset=${offset}&max=10000`,
    );
    if (messages.length === 0) return all;
    all.push(...messages.map(({ partition, offset: at, value }) => `${partition}:${at}=${value}`));
    offset = String(next.offset);
  }
}
