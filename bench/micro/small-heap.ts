/**
 * `small-heap.ts [HEAP_MIB] [SECONDS]`: counts a broker's full collections while its buffers exceed its heap limit
 * (default: 128 MiB). Stalled clients fill the memory pools for requests and fetch responses, and then a load generator
 * produces. It runs on this Node, and on that of the executables.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { codec, messageNamed, Writer } from 'samsa-kafka/protocol';
import { startBroker } from '../../compat-tests/harness/broker.ts';
import { installShippedNode } from '../../compat-tests/harness/install.ts';
import { batchOf } from '../support/frames.ts';
import { figuresOf, runLoads } from '../support/load.ts';
import { Topics } from '../support/topics.ts';

const MIB = 1024 ** 2;
/** Each pool has 128 MiB. The rest is left for the load. */
const STALLED = { clients: 7, bytes: 15 * MIB };
const [heapMiB = '128', seconds = '5'] = process.argv.slice(2);
const TIMING = { warmupSeconds: 1, seconds: Number(seconds) };

for (const node of [process.execPath, installShippedNode()]) {
  console.log(JSON.stringify({ node, ...(await measure(node)) }));
}

async function metricOf(url: string, name: RegExp): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  return Number(
    lines
      .find((line) => name.test(line))
      ?.split(' ')
      .at(-1) ?? 0,
  );
}

async function measure(node: string) {
  const nodeArgs = [`--max-old-space-size=${heapMiB}`];
  const broker = await startBroker({ node, nodeArgs, http: true, settings: ['samsa.durable=false'] });
  const topics = await Topics.connect(broker.address);
  const stalled: Socket[] = [];
  try {
    const topic = await topics.create(1);
    const { batch } = batchOf({ recordBytes: 1024, batchBytes: MIB / 2 });
    for (let bytes = 0; bytes < 100 * MIB; bytes += batch.length) await topic.produce(batch);

    for (let client = 0; client < STALLED.clients; client++) {
      for (const bytes of [unfinishedRequest(), fetchRequest(topic.name)]) {
        // A pool has a share for each address.
        const socket = connect({ host: '127.0.0.1', port: broker.port, localAddress: `127.0.0.${2 + client}` });
        stalled.push(socket.pause());
        await once(socket, 'connect');
        socket.write(bytes);
      }
    }

    const load = { recordBytes: 1024, batchBytes: 65_536, connections: 2, inFlight: 4, partitions: [0] };
    const countCollections = () => metricOf(broker.url, /^nodejs_gc_duration_seconds_count.*major/);
    const before = await countCollections();
    const run = await runLoads(
      broker,
      [['produce', { ...load, address: broker.address, topicId: topic.topicId }]],
      TIMING,
    );
    const fullCollections = (await countCollections()) - before;
    const buffersMb = (await metricOf(broker.url, /^nodejs_external_memory_bytes /)) / 1e6;
    const { mbPerSecond, brokerCpuPerGb, p99Ms, residentMb } = figuresOf(run);
    return { fullCollections, buffersMb, residentMb, mbPerSecond, brokerCpuPerGb, p99Ms };
  } finally {
    for (const socket of stalled) socket.destroy();
    topics.close();
    await broker.close();
  }
}

/** A Produce request that lacks its last bytes. */
function unfinishedRequest(): Buffer {
  const bytes = Buffer.alloc(STALLED.bytes);
  bytes.writeInt32BE(STALLED.bytes);
  bytes.writeInt16BE(7, 6);
  return bytes;
}

/** The broker reads the records for this old version into memory, instead of sending them from the file. */
function fetchRequest(topic: string): Buffer {
  const version = 4;
  const header = new Writer();
  codec(messageNamed('RequestHeader')!, 1).encode({ requestApiKey: 1, requestApiVersion: version }, header);
  const body = new Writer();
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: STALLED.bytes }];
  codec(messageNamed('FetchRequest')!, version).encode(
    { maxBytes: STALLED.bytes, topics: [{ topic, partitions }] },
    body,
  );
  const frame = Buffer.concat([Buffer.alloc(4), header.toBuffer(), body.toBuffer()]);
  frame.writeInt32BE(frame.length - 4);
  return frame;
}
