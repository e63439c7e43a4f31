/**
 * Fills the schema registry in extreme ways, sends extreme requests to each of its routes, and measures the longest
 * event loop turn (in CPU time of the main thread) and the memory. Each shape runs in its own process, with its broker.
 *
 *     node compat-tests/load/hostile-input/registry.mjs [--mib 120] [--abandon-ms 2000] [--verbose] [SHAPE…]
 *
 * A request is abandoned after `--abandon-ms` of CPU time, because a lookup can take minutes in short steps.
 */
import { spawnSync } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

const stepLimitMs = 2000;
const growthLimitMib = 476;

const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const guid = '00000000-0000-0000-0000-000000000000';
const shuffled = (i) => (i * 7919) % 1_000_003;
const long = (text, length) => `${text}`.padStart(length, 'a');
const properties = (length, more) => ({
  properties: { ...Object.fromEntries(times(length, (i) => [`k${i}`, ''])), ...more },
});
const rules = (length) => ({ domainRules: times(length, (i) => ({ name: `r${i}`, type: 't' })) });
const references = (length, make) =>
  times(length, (i) => ({ name: `n${i}`, subject: 'leaf', version: 1, ...make?.(i) }));
const record = (keytype, subject, value) => [{ keytype, subject }, value];
const schema = (subject, version, more) => [
  { keytype: 'SCHEMA', subject, version },
  { id: 1, guid, schema: '"int"', ...more },
];
const context = (name) => [{ keytype: 'CONTEXT', context: name }, {}];

/** Where the i-th schema goes. Requests name the subject `s`, the ID 1 and the context `.c`. */
const places = {
  subjects: (i, more) => [schema(`s${shuffled(i)}`, 1, more)],
  versions: (i, more) => [schema('s', shuffled(i) + 2, more)],
  contexts: (i, more) => [context(`.c${shuffled(i)}`), schema(`:.c${shuffled(i)}:s`, 1, more)],
  'long subjects': (i, more) => [schema(long(shuffled(i), 15_000), 1, more)],
};
/** What it holds. Sizes alternate between just below a limit and as much as a record can have. */
const contents = {
  'one ID': () => ({}),
  'own IDs': (i) => ({ id: i + 2, guid: undefined, schema: '"long"' }),
  deleted: (i) => ({ deleted: true, metadata: properties(20, { i }) }),
  metadata: (i) => ({ metadata: properties(i % 8 ? 9900 : 45_000, { 'confluent:version': i }) }),
  rules: (i) => ({ ruleSet: { domainRules: Array(i % 8 ? 9900 : 99_000).fill(0) } }),
  references: () => ({ references: references(1000, () => ({ subject: ':.:leaf' })) }),
  text: (i) => ({ schema: `"int"${' '.repeat(3_000_000 + i)}` }),
};
const defaults = (name, size) => ({ [`${name}Metadata`]: properties(size), [`${name}RuleSet`]: rules(size / 3) });
const shapes = {
  ...Object.fromEntries(
    Object.entries(places).flatMap(([where, place]) =>
      Object.entries(contents).map(([what, content]) => [`${where} with ${what}`, (i) => place(i, content(i))]),
    ),
  ),
  'deep references': (i) => [
    schema('s', i + 2, {
      id: (i % 500) + 1,
      references: references(1, () => ({ name: `n${i}`, subject: 's', version: i + 1 })),
    }),
  ],
  'long reference names': (i) => [
    schema('s', i + 2, {
      id: i + 2,
      references: references(100, (at) =>
        at < 99 ? { name: long(i * 100 + at, 16_400) } : { name: `next${i}`, subject: 's', version: i + 3 },
      ),
    }),
  ],
  aliases: (i) => [record('CONFIG', `a${shuffled(i)}`, { alias: 's' })],
  'alias chains': (i) => [record('CONFIG', i ? `a${i}` : 's', { alias: `a${i + 1}` })],
  'long aliases': (i) => [record('CONFIG', `a${i}`, { alias: long(i, 16_400) })],
  'long alias names': (i) => [record('CONFIG', long(shuffled(i), 15_000), { alias: 's' })],
  'long contexts': (i) => [context(`.${long(shuffled(i), 15_000)}`)],
  defaults: (i) => [record('CONFIG', ['', 's', `a${i}`][Math.min(i, 2)], defaults(i ? 'default' : 'override', 4800))],
  'large defaults': (i) => [
    record('CONFIG', ['', 's', `a${i}`][Math.min(i, 2)], defaults(i ? 'default' : 'override', 18_000)),
  ],
  'reserved fields': (i) => [
    record('CONFIG', 's', { validateFields: true, compatibilityGroup: long('', 100_000) }),
    schema('s', i + 2, { metadata: properties(0, { 'confluent:reserved': 'a,'.repeat(1_900_000) }) }),
  ],
  modes: (i) => [record('MODE', `m${i}`, { mode: 'READWRITE' })],
  'highest IDs': (i) => [
    [{ keytype: 'NOOP' }, { highestIds: Object.fromEntries(times(10_000, (at) => [`.c${i}-${at}`, 1])) }],
  ],
  spellings: (i) => [[{ keytype: 'SCHEMA', subject: 's', version: 1, i }, schema('s', 1)[1]]],
  tombstones: (i) => [schema('s', i + 2), [schema('s', (i >> 1) + 2)[0], null]],
  'bulk deletions': (i) => [
    schema('s', i + 2),
    ...(i % 40_000 === 39_999 ? [record('DELETE_SUBJECT', 's', { version: i }), record('CLEAR_SUBJECT', '', {})] : []),
  ],
};

/** The values of path parameters. A route with another parameter fails the run. */
const params = { subject: ['s'], version: ['latest', '1'], id: ['1'], guid: [guid], context: ['.c'] };
/** Each query parameter that a GET route is seen to read is sent with each of these values. */
const queryValues = (name) => [
  'true',
  'resolved',
  `:.:${long('', 15_000)}`,
  `z${`&${name}`.repeat(15_000 / (name.length + 1))}`,
];
const bodies = {
  POST: [
    { schema: '"int"' },
    { schema: '"int"', metadata: properties(9000) },
    { schema: '"int"', ruleSet: rules(1600) },
    { schema: '"int"', ruleSet: rules(30_000) },
    {
      schema: '"int"',
      references: references(1000, (i) => ({ name: long(i, 400), subject: i ? 's' : 'none', version: -1 })),
    },
    { schema: '', metadata: properties(1) },
  ],
  PUT: [{ mode: 'IMPORT' }, defaults('default', 3000)],
};

/** Reads come first and deletions last, so that each request finds a full registry. */
function* requestsTo(routes, readNames) {
  const marks = times(5000, (i) => (i % 2 ? [0, 0, 0, i >> 8, (i >> 1) & 255, 2] : [1, ...Array(16).fill(0), 2]));
  yield [
    'POST',
    '/produce',
    { topic: 't', records: marks.map((mark) => ({ value: { base64: Buffer.from(mark).toString('base64') } })) },
  ];
  yield ['GET', '/consume?topic=t&decode=true&max=1000'];
  for (const valueSchema of [{ id: 1 }, { subject: 's' }])
    yield ['POST', '/produce', { topic: 't', valueSchema, records: times(5000, () => ({ value: { json: 1 } })) }];
  const variants = {
    GET: ['', 'deleted=true&aliases=true'],
    POST: ['normalize=true&deleted=true'],
    PUT: ['', 'force=true'],
    DELETE: ['recursive=true', 'permanent=true'],
  };
  const rank = ({ method, url }) => Object.keys(variants).indexOf(method) * 1000 - url.length;
  for (const { method, url } of routes.sort((a, b) => rank(a) - rank(b))) {
    let paths = [url];
    for (const [param, name] of url.matchAll(/:(\w+)/g))
      paths = paths.flatMap((path) => params[name].map((value) => path.replace(param, value)));
    for (const path of paths) {
      readNames.clear();
      for (const query of variants[method])
        for (const body of bodies[method] ?? [undefined]) yield [method, `${path}?${query}`, body];
      // The offset makes a list visit everything without the cost of sending it.
      for (const name of method === 'GET' && path === paths[0] ? readNames : [])
        for (const value of queryValues(name)) yield [method, `${path}?${name}=${value}&offset=1000000`];
      if (method !== 'PUT') continue;
      yield ['POST', '/subjects/s/versions', { schema: '"int"', id: 1, guid, version: 2 ** 30 }];
      yield [method, path, { mode: 'READWRITE' }];
    }
  }
}

/** Produces a shape until it takes `mib` of the registry's limit, which counts 64 bytes more for each JSON value. */
async function fill(broker, shape, mib) {
  await broker.createTopic('_schemas', { configs: { 'cleanup.policy': 'compact', 'max.message.bytes': '8000000' } });
  let [batch, batchBytes] = [[], 0];
  for (let i = -1, left = mib * 2 ** 20; ; i++) {
    for (const parts of i < 0 ? [schema('leaf', 1, { id: 2 ** 20 }), schema('s', 1)] : shape(i)) {
      const [key, value] = parts.map((part) => part && JSON.stringify(part));
      const tokens = `${key}${value}`.replace(/"[^"]*"|\w+/g, '0').length;
      left -= 128 + key.length + (value?.length ?? 0) + 32 * tokens;
      if (left < 0 || batchBytes > 500_000) {
        await broker.produce('_schemas', batch);
        [batch, batchBytes] = [[], 0];
      }
      if (left < 0) return;
      batch.push({ key, value });
      batchBytes += key.length + (value?.length ?? 0);
    }
  }
}

async function measure(name, { mib, verbose, 'abandon-ms': abandonMs }) {
  const [routes, readNames] = [[], new Set()];
  const ignored = /^(offset|limit|findTags|resourceType|associationType|lifecycle)$/;
  subscribe('fastify.initialization', ({ fastify }) => {
    const own = [];
    fastify.addHook('onRoute', ({ method, url }) => {
      // The variants with a trailing slash or a context prefix have the same handlers.
      if (!/.\/$|\*|^\/contexts\/:context\//.test(url)) own.push({ method, url });
    });
    fastify.addHook('preHandler', async (seen) => {
      const get = (query, key) => {
        if (typeof key === 'string' && !ignored.test(key)) readNames.add(key);
        return query[key];
      };
      seen.query = new Proxy(seen.query, { get });
    });
    fastify.addHook('onReady', async () => void (own.some(({ url }) => url === '/subjects') && routes.push(...own)));
  });
  const { startBroker } = await import('samsa-kafka');
  const dataDir = mkdtempSync(join(tmpdir(), 'samsa-registry-'));
  process.on('SIGTERM', () => process.exit(1));
  process.on('exit', () => rmSync(dataDir, { recursive: true, force: true }));
  const broker = await startBroker({
    storage: { directory: dataDir },
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
  });
  await broker.createTopic('t');
  await fill(broker, shapes[name], Number(mib));

  const cpuMs = () => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8'), 10) / 1e6;
  const memoryMib = (field) =>
    Number(new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync('/proc/self/status', 'utf8'))[1]) / 1024;
  let [lastMs, longestMs, onTick] = [0, 0, () => {}];
  const tick = () => {
    const nowMs = cpuMs();
    [lastMs, longestMs] = [nowMs, Math.max(longestMs, nowMs - lastMs)];
    onTick();
  };
  setInterval(tick, 5);
  const results = [];
  const send = async (method, path, body, limitMs = Number(abandonMs)) => {
    const text = body && JSON.stringify(body);
    const startMs = cpuMs();
    [lastMs, longestMs] = [startMs, 0];
    const status = await new Promise((resolve) => {
      const sent = request(
        broker.httpUrl + path,
        { method, headers: { 'content-type': 'application/json' } },
        (response) => response.resume().on('close', () => resolve(response.statusCode)),
      );
      onTick = () => lastMs - startMs > limitMs && sent.destroy();
      sent.on('error', (error) => resolve(lastMs - startMs > limitMs ? 'abandoned' : error.code)).end(text);
    });
    onTick = () => {};
    // The next request must not be blamed for the rest of this one.
    if (status === 'abandoned') await sleep(50);
    tick();
    const report = `${Math.round(longestMs)} ms: ${method} ${path.slice(0, 70)} ${text?.slice(0, 50) ?? ''} -> ${status}`;
    // Any other 400 means that a request of this program is malformed, and tests nothing.
    const isExpected = /^(20.|40[49]|422|abandoned)$/.test(status) || (status === 400 && body?.valueSchema);
    if (verbose) console.log(`# ${report}`);
    results.push({
      stepMs: longestMs,
      report,
      isFault: longestMs > stepLimitMs || !isExpected,
    });
    return status;
  };

  globalThis.gc();
  writeFileSync('/proc/self/clear_refs', '5');
  const [startMib, startHeap] = [memoryMib('VmRSS'), process.memoryUsage().heapUsed];
  if ((await send('GET', '/config', undefined, Number.POSITIVE_INFINITY)) !== 200 || routes.length === 0)
    throw new Error(`${name}: the registry did not load: ${results[0].report}`);
  globalThis.gc();
  const stateMib = Math.round((process.memoryUsage().heapUsed - startHeap) / 2 ** 20);
  for (const each of requestsTo(routes, readNames)) await send(...each);
  const growthMib = Math.round(memoryMib('VmHWM') - startMib);
  const faults = results.filter(({ isFault }) => isFault);
  const isOk = faults.length === 0 && growthMib <= growthLimitMib;
  const [worst] = results.sort((a, b) => b.stepMs - a.stepMs);
  console.log(
    `${isOk ? 'ok' : 'not ok'} registry: ${name}: ${results.length} requests | state ${stateMib} MiB, peak +${growthMib} MiB | ${worst.report}`,
  );
  for (const { report } of faults) console.log(`#   ${report}`);
  process.exit(isOk ? 0 : 1);
}

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  // The suite passes the same arguments to hostile-input.mjs.
  strict: false,
  options: {
    mib: { type: 'string', default: '120' },
    'abandon-ms': { type: 'string', default: '2000' },
    verbose: { type: 'boolean' },
    shape: { type: 'string' },
  },
});
if (options.shape !== undefined) await measure(options.shape, options);
for (const name of Object.keys(shapes).filter(
  (each) => words.length === 0 || words.some((word) => `registry: ${each}`.includes(word)),
)) {
  const args = ['--expose-gc', ...process.argv.slice(1), '--shape', name];
  if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0) process.exitCode = 1;
}
