/** HTTP, server-sent events, WebSockets and the console. Readers use the topics that the CLI has filled. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { WebSocket } from 'ws';
import { type BodyOf, fetchJson, post } from '../../compat-tests/harness/http.ts';
import { FORMATS, RARE_WORD } from './inputs.ts';
import { BATCH_RECORDS, batchesOf, type Job, type Path, writing } from './path.ts';

type Page = Awaited<ReturnType<Job['browser']['newPage']>>;

async function postAll(job: Job, path: string, body: object, headers?: Record<string, string>): Promise<void> {
  for (const records of batchesOf(job.records)) await post(job.broker.url + path, { ...body, records }, headers);
}

async function countPages(job: Job, topic: string, query: string): Promise<number> {
  const url = `${job.broker.url}/consume?topic=${job.topic(topic)}&max=${BATCH_RECORDS}&${query}`;
  let count = 0;
  for (let next = {}; ;) {
    const page = await fetchJson<BodyOf<'page'>>(`${url}&${new URLSearchParams(next)}`);
    count += page.messages.length;
    if (!page.more) return count;
    next = page.next;
  }
}

async function countEvents({ broker, topic, records }: Job): Promise<number> {
  const { body } = await fetch(`${broker.url}/topics/${topic('plain')}/stream?offset=earliest`);
  const input = Readable.fromWeb(body!);
  let count = 0;
  for await (const line of createInterface({ input })) {
    if (line.startsWith('data: {') && ++count === records.length) break;
  }
  input.on('error', () => {}).destroy();
  return count;
}

/**
 * Exchanges frames until every record has had one from the broker, with a batch of records in flight.
 * @param request asks for the frames of the next records
 */
async function overSocket(
  job: Job,
  path: string,
  request: (socket: WebSocket, records: Job['records']) => void,
  isRecord: (frame: { type?: string; outcome?: string }) => boolean,
): Promise<number> {
  const socket = new WebSocket(job.broker.url.replace('http', 'ws') + path);
  const batches = batchesOf(job.records);
  let count = 0;
  socket.on('open', () => request(socket, batches[0]!));
  socket.on('message', (data: Buffer) => {
    if (!isRecord(JSON.parse(data.toString()))) return;
    if (++count === job.records.length) socket.close();
    else if (count % BATCH_RECORDS === 0) request(socket, batches[count / BATCH_RECORDS]!);
  });
  await once(socket, 'close');
  return count;
}

async function onTopicPage<T>(job: Job, work: (page: Page) => Promise<T>): Promise<T> {
  const page = await job.browser.newPage();
  page.setDefaultTimeout(600_000);
  try {
    await page.goto(`${job.broker.url}/#/topics/${job.topic('plain')}?search=parcels`);
    return await work(page);
  } finally {
    await page.close();
  }
}

export const httpPaths: Path[] = [
  {
    name: 'HTTP produce',
    baseline: 'CLI produce',
    ...writing('http'),
    run: (job) => postAll(job, '/produce', { topic: job.topic('http') }),
  },
  { name: 'HTTP consume', baseline: 'CLI consume --json', run: (job) => countPages(job, 'plain', '') },
  ...Object.entries(FORMATS).flatMap(([format, label]): Path[] => [
    {
      name: `HTTP produce, ${label}`,
      baseline: 'HTTP produce',
      ...writing(`http-${format}`),
      run(job) {
        const valueSchema = { subject: `${job.topic(format)}-value` };
        return postAll(job, '/produce', { topic: job.topic(`http-${format}`), valueSchema });
      },
    },
    { name: `HTTP consume, ${label}`, baseline: 'HTTP consume', run: (job) => countPages(job, format, 'decode=true') },
  ]),
  {
    name: 'HTTP search',
    baseline: 'kcat -C, grep',
    isSearch: true,
    run: (job) => countPages(job, 'plain', `order=newest&decode=true&search=recipient.address.city:${RARE_WORD}`),
  },
  {
    name: 'REST Proxy produce',
    baseline: 'HTTP produce',
    ...writing('proxy'),
    run: (job) =>
      postAll(job, `/topics/${job.topic('proxy')}`, {}, { 'content-type': 'application/vnd.kafka.json.v2+json' }),
  },
  { name: 'Server-sent events', baseline: 'HTTP consume', run: countEvents },
  {
    name: 'WebSocket produce',
    baseline: 'HTTP produce',
    ...writing('socket'),
    run: (job) =>
      overSocket(
        job,
        `/topics/${job.topic('socket')}/produce/ws`,
        (socket, records) => {
          for (const record of records) socket.send(JSON.stringify(record));
        },
        ({ outcome }) => {
          assert.equal(outcome, 'written');
          return true;
        },
      ),
  },
  {
    name: 'WebSocket consume',
    baseline: 'HTTP consume',
    run: (job) =>
      overSocket(
        job,
        `/topics/${job.topic('plain')}/consume/ws?offset=earliest`,
        (socket, { length }) => socket.send(JSON.stringify({ type: 'permit', count: length })),
        ({ type }) => type === 'message',
      ),
  },
  {
    name: 'Console export',
    baseline: 'CLI consume --json',
    run: (job) =>
      onTopicPage(job, async (page) => {
        const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('JSON lines').click()]);
        return readFileSync(await file.path(), 'latin1').split('\n').length - 1;
      }),
  },
  {
    name: 'Console redrive',
    baseline: 'CLI redrive',
    ...writing('console'),
    run: (job) =>
      onTopicPage(job, async (page) => {
        await page.getByRole('button', { name: 'Send to a topic' }).click();
        await page.getByRole('combobox', { name: 'Topic', exact: true }).selectOption(job.topic('console'));
        const all = `${job.records.length.toLocaleString('en')} records`;
        await page.getByRole('button', { name: `Send ${all}` }).click();
        await page.getByText(`Sent ${all} to`).waitFor();
      }),
  },
];
