/**
 * Tests server-sent events and WebSockets in headless Chromium. Pages resume after a broker is killed and restarted,
 * and end up with exactly the log's contents. A group member may receive only uncommitted records twice. A page that
 * stops reading uses bounded broker memory. A front end on another port has full access if
 * `access.control.allow.origin` lists it. Prints `ok …` or `not ok …` for each scenario.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { startSamsaWithHttp } from '../../harness/broker.ts';
import { chromiumOptions } from '../../harness/chromium.ts';
import { npmInstall } from '../../harness/install.ts';
import { isShort, until } from '../../harness/wait.ts';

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

const { launch } = await import('puppeteer-core');

/** Serves a page from another origin, like a development server. */
const frontEnd = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html>'));
await once(frontEnd.listen(0, 'localhost'), 'listening');
const frontEndUrl = `http://localhost:${frontEnd.address().port}`;
const settings = [
  `access.control.allow.origin=${frontEndUrl}`,
  'group.consumer.min.heartbeat.interval.ms=500',
  'group.consumer.heartbeat.interval.ms=500',
  'group.consumer.min.session.timeout.ms=1000',
  `group.consumer.session.timeout.ms=${sessionMs}`,
];
let broker = await startSamsaWithHttp({ settings });
const { url } = broker;
const browser = await launch({ ...chromiumOptions(), headless: 'shell' });
try {
  await scenario('a web page served from another port can produce, stream events and open a WebSocket', () =>
    fromAnotherPort('other'),
  );
  await scenario('a WebSocket resumes without lost or duplicate records after the broker is killed twice', () =>
    throughKills('ws', openSocket),
  );
  if (!isShort) {
    await scenario('an EventSource resumes without lost or duplicate records after the broker is killed twice', () =>
      throughKills('sse', openEvents),
    );
    await scenario(
      'a WebSocket that starts at the latest offset resumes after the broker is killed, even if no record had arrived before the kill',
      () => fromLatest('latest'),
    );
    await scenario(
      'when the broker is killed twice, a group member misses no records, and only uncommitted records are redelivered',
      () => asMember('group'),
    );
    await scenario('broker memory stays bounded when a page stops reading from its WebSocket', () =>
      slowPage('slow-ws', openSocket),
    );
    await scenario('broker memory stays bounded when a page stops reading from its EventSource', () =>
      slowPage('slow-sse', openEvents),
    );
  }
} finally {
  await browser.close();
  frontEnd.close();
  await broker.stop();
}

async function fromAnotherPort(topic) {
  const page = await browser.newPage();
  await page.goto(frontEndUrl);
  await page.evaluate(useBroker, url, topic);
  await page.close();
}

/** Writes records while the broker is killed and restarted. The page must end up with the log's contents. */
async function throughKills(topic, open) {
  await post('/topics', { name: topic, partitions: 2 });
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
async function fromLatest(topic) {
  await post('/topics', { name: topic, partitions: 2 });
  for (const partition of [0, 0, 1]) await post('/produce', { topic, partition, value: 'before' });
  const before = await consumeAll(topic);
  const page = await newPage();
  await page.evaluate(openSocketAtLatest, `/topics/${topic}`);
  await until('the page to know its start offsets', () => page.evaluate(() => Object.keys(window.next).length === 2));
  await restart();
  for (const partition of [0, 1]) await post('/produce', { topic, partition, value: 'first' });
  await writeThroughKills(topic);
  const all = await consumeAll(topic);
  await holdsExactly(
    page,
    all.filter((each) => !before.includes(each)),
  );
  await page.close();
}

/** Asserts that the page ends up with exactly the expected records, in order within each partition. */
async function holdsExactly(page, wanted) {
  await until('the page to receive all records', async () => (await seen(page)).length >= wanted.length, allLimitMs);
  await new Promise((resolve) => setTimeout(resolve, 500));
  const got = await seen(page);
  const byPartition = (list) => [0, 1].map((partition) => list.filter((each) => each.startsWith(`${partition}:`)));
  if (JSON.stringify(byPartition(got)) !== JSON.stringify(byPartition(wanted))) {
    throw new Error(`the page has ${got.length} records instead of ${wanted.length}`);
  }
}

/**
 * Checks at-least-once delivery with minimal duplicates. After each assignment, the page resumes from the group's
 * committed offset. That offset must be no lower than the last commit reported to the page, and no higher than what the
 * page has acknowledged. From there, the page receives each record once, in order. The only duplicates are therefore
 * records that were delivered before a kill and not yet reported as committed.
 */
async function asMember(topic) {
  await post('/topics', { name: topic, partitions: 2 });
  const page = await newPage();
  await page.evaluate(openMember, `/topics/${topic}`);
  await until('the page to be a member', () => page.evaluate(() => window.events.length > 0), allLimitMs);
  const wasGiven = (kills) =>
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
  const state = [0, 1].map(() => ({ told: 0, next: undefined, acknowledged: new Set(), delivered: new Set() }));
  let again = 0;
  let assignments = 0;
  for (const { type, offsets, partition, offset, value } of events) {
    if (type === 'position') for (const [at, told] of offsets) state[at].told = told;
    else if (type === 'ack') state[partition].acknowledged.add(offset);
    else if (type === 'assigned') {
      assignments++;
      for (const [at, from] of offsets) {
        const { told, acknowledged } = state[at];
        if (from < told) throw new Error(`${at}:${told} was reported as committed, but reading resumed at ${from}`);
        for (let below = 0; below < from; below++) {
          if (!acknowledged.has(below)) throw new Error(`${at}:${below} was not acknowledged, but was skipped`);
        }
        state[at].next = from;
      }
    } else {
      const of = state[partition];
      if (offset !== of.next) throw new Error(`${partition}:${offset} arrived, expected offset ${of.next}`);
      if (records.get(`${partition}:${offset}`) !== value)
        throw new Error(`${partition}:${offset} has the wrong content`);
      if (of.delivered.has(offset)) again++;
      of.delivered.add(offset);
      of.next++;
    }
  }
  state.forEach(({ delivered }, partition) => {
    if (delivered.size !== ends[partition]) throw new Error(`${delivered.size} of ${ends[partition]} were delivered`);
  });
  if (assignments < killsEach + 1) throw new Error(`${assignments} assignments for ${killsEach} kills`);
  console.log(`# ${topic}: ${inLog.length} records, ${again} of them twice, ${assignments} assignments`);
  await page.close();
}

/**
 * Writes records while the broker is killed and restarted. Every record ends up in the log unless its write failed
 * because the broker died. `isReady` resolves when the broker may be killed.
 */
async function writeThroughKills(topic, isReady = async () => {}) {
  const acknowledged = [];
  let written = 0;
  for (let kills = 0; kills <= killsEach; kills++) {
    for (const end = written + recordsBetweenKills; written < end; written++) {
      const value = String(written);
      // A write that was in flight when the broker died may or may not be in the log. It is not retried.
      const response = await post('/produce', { topic, partition: written % 2, value }).catch(() => null);
      if (response !== null) acknowledged.push(value);
    }
    if (kills === killsEach) continue;
    await isReady(kills);
    const last = post('/produce', { topic, partition: 0, value: `last ${kills}` }).catch(() => null);
    await restart();
    await last;
  }
  const values = new Set((await consumeAll(topic)).map((each) => each.slice(each.indexOf('=') + 1)));
  const lost = acknowledged.filter((value) => !values.has(value));
  if (lost.length > 0) throw new Error(`${lost.length} acknowledged records are not in the log`);
  if (acknowledged.length < recordsBetweenKills * killsEach) {
    throw new Error(`only ${acknowledged.length} were written`);
  }
}

/** Kills and restarts the broker. */
async function restart() {
  await broker.kill();
  broker = await startSamsaWithHttp({ url, home: broker.home, settings });
}

/**
 * Checks the broker's memory usage with a page that blocks its main thread after receiving the first record, which
 * makes the browser stop reading.
 */
async function slowPage(topic, open) {
  await post('/topics', { name: topic, partitions: 1, configs: { 'max.message.bytes': 10_000_000 } });
  const records = Array.from({ length: 100 }, () => ({ value: 'x'.repeat(slowRecordBytes) }));
  for (let written = 0; written < slowRecords; written += records.length) await post('/produce', { topic, records });
  // Restart the broker first, because memory that it allocated for the writes would otherwise mask any growth.
  await restart();
  const before = residentBytes();
  const page = await newPage();
  let most = before;
  const look = setInterval(() => {
    most = Math.max(most, residentBytes());
  }, 50);
  await page.evaluate((ms) => {
    window.busyMs = ms;
  }, slowMs);
  await page.evaluate(open, `/topics/${topic}`);
  await until('the page to have been busy', () => page.evaluate(() => window.busyMs === 0), allLimitMs);
  clearInterval(look);
  const grown = most - before;
  console.log(
    `# ${topic}: resident memory grew by ${(grown / 1e6).toFixed(1)} MB of ${((slowRecords * slowRecordBytes) / 1e6).toFixed(0)} MB waiting`,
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

function seen(page) {
  return page.evaluate(() => window.seen);
}

// Code that runs in the page

function prepare() {
  window.seen = [];
  window.count = 0;
  window.busyMs = 0;
  window.got = ({ partition, offset, value }) => {
    window.count++;
    if (value.length < 100) window.seen.push(`${partition}:${offset}=${value}`);
    const end = performance.now() + window.busyMs;
    while (performance.now() < end);
    window.busyMs = 0;
  };
}

/** Writes a record and reads it back over all three transports. */
async function useBroker(url, topic) {
  const body = JSON.stringify({ topic, value: 'from a page' });
  const written = await fetch(`${url}/produce`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'x-request-id': 'page' },
    body,
  });
  if (written.headers.get('x-request-id') !== 'page') throw new Error('the page cannot read its request ID');
  const { messages } = await (await fetch(`${url}/consume?topic=${topic}`)).json();
  const source = new EventSource(`${url}/topics/${topic}/stream?offset=earliest`);
  const socket = new WebSocket(`${url.replace('http', 'ws')}/topics/${topic}/consume/ws?offset=earliest`);
  socket.onopen = () => socket.send(JSON.stringify({ type: 'permit', count: 1 }));
  const event = new Promise((resolve, reject) => {
    source.onmessage = ({ data }) => resolve(JSON.parse(data));
    source.onerror = () => reject(new Error('the EventSource failed'));
  });
  const frame = new Promise((resolve, reject) => {
    socket.onmessage = ({ data }) => data.includes('"message"') && resolve(JSON.parse(data));
    socket.onerror = () => reject(new Error('the WebSocket failed'));
  });
  const read = [messages[0], await event, await frame];
  source.close();
  socket.close();
  for (const { value } of read) {
    if (value !== 'from a page') throw new Error(`the page read ${value}`);
  }
}

function openEvents(path) {
  const source = new EventSource(`${path}/stream?offset=earliest`);
  source.onmessage = ({ data }) => window.got(JSON.parse(data));
}

function openSocket(path) {
  const next = {};
  const connect = () => {
    const offsets = Object.entries(next).map(([partition, offset]) => `${partition}:${offset}`);
    const from = offsets.length === 0 ? 'earliest' : offsets.join(',');
    const socket = new WebSocket(`ws://${location.host}${path}/consume/ws?offset=${from}`);
    socket.onopen = () => socket.send(JSON.stringify({ type: 'permit', count: 1_000_000 }));
    socket.onmessage = ({ data }) => {
      const message = JSON.parse(data);
      if (message.type !== 'message') return;
      next[message.partition] = message.offset + 1;
      window.got(message);
    };
    socket.onclose = () => setTimeout(connect, 200);
  };
  connect();
}

/** Opens a WebSocket that learns its start offsets from the `assigned` frame. */
function openSocketAtLatest(path) {
  window.next = {};
  const connect = () => {
    const offsets = Object.entries(window.next).map(([partition, offset]) => `${partition}:${offset}`);
    const from = offsets.length === 0 ? 'latest' : offsets.join(',');
    const socket = new WebSocket(`ws://${location.host}${path}/consume/ws?offset=${from}`);
    socket.onopen = () => socket.send(JSON.stringify({ type: 'permit', count: 1_000_000 }));
    socket.onmessage = ({ data }) => {
      const frame = JSON.parse(data);
      if (frame.type === 'assigned') {
        for (const [partition, offset] of frame.offset.split(',').map((each) => each.split(':'))) {
          window.next[partition] = Number(offset);
        }
      } else if (frame.type === 'message') {
        window.next[frame.partition] = frame.offset + 1;
        window.got(frame);
      }
    };
    socket.onclose = () => setTimeout(connect, 200);
  };
  connect();
}

/** Opens a group member that takes a while to process each message and then acknowledges it. */
function openMember(path) {
  window.events = [];
  window.told = '';
  const parsed = (offsets) => (offsets === '' ? [] : offsets.split(',').map((each) => each.split(':').map(Number)));
  const connect = () => {
    const socket = new WebSocket(`ws://${location.host}${path}/consume/ws?group=readers&offset=earliest`);
    const acknowledge = ({ id, partition, offset }) => {
      if (socket.readyState !== WebSocket.OPEN) return;
      socket.send(JSON.stringify({ type: 'ack', id }));
      window.events.push({ type: 'ack', partition, offset });
    };
    socket.onopen = () => socket.send(JSON.stringify({ type: 'permit', count: 1_000_000 }));
    socket.onmessage = ({ data }) => {
      const message = JSON.parse(data);
      const { type, offset } = message;
      if (type === 'position') window.told = offset;
      if (type === 'message') {
        window.events.push(message);
        setTimeout(acknowledge, 20, message);
      } else if (offset !== '') window.events.push({ type, offsets: parsed(offset ?? '') });
    };
    socket.onclose = () => setTimeout(connect, 200);
  };
  connect();
}

// Broker helpers

async function post(path, body) {
  const response = await fetch(`${url}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return response.json();
}

async function consumeAll(topic) {
  const all = [];
  for (let offset = 'earliest'; ; ) {
    const response = await fetch(`${url}/consume?topic=${topic}&offset=${offset}&max=10000`);
    const { messages, next } = await response.json();
    if (messages.length === 0) return all;
    all.push(...messages.map(({ partition, offset: at, value }) => `${partition}:${at}=${value}`));
    offset = next.offset;
  }
}

function residentBytes() {
  return Number(/VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${broker.pid}/status`, 'utf8'))[1]) * 1024;
}

async function scenario(name, work) {
  const startedMs = performance.now();
  try {
    await work();
    console.log(`ok ${name} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
  } catch (error) {
    console.log(`not ok ${name}: ${error?.stack ?? error}`);
    process.exitCode = 1;
  }
}
