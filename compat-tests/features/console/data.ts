/** A realistic data set: 200 topics, one of them with 1,000,000 records, and 20 groups. */
import { BatchView, buildBatch } from 'samsa-kafka/protocol';
import type { Broker } from '../../harness/broker.ts';
import { post } from '../../harness/http.ts';
import { Raw } from '../../harness/raw/connection.ts';

export const largeTopic = 'shop.orders';
export const largeTopicRecords = 1_000_000;

const domains = [
  'shop',
  'payments',
  'inventory',
  'shipping',
  'accounts',
  'search',
  'pricing',
  'support',
  'ads',
  'fraud',
];
const subjects = [
  'orders',
  'carts',
  'customers',
  'refunds',
  'invoices',
  'reviews',
  'returns',
  'prices',
  'visits',
  'alerts',
];
const others = domains.flatMap((domain) =>
  subjects.flatMap((subject) => [`${domain}.${subject}`, `${domain}.${subject}.retry`]),
);
const partitions = 6;
/** The number of records per batch, chosen so that a batch does not exceed 1 MiB. */
const recordsInBatch = 4000;
const products = ['Earl Grey', 'Assam', 'Darjeeling', 'Sencha', 'Rooibos', 'Oolong', 'Matcha', 'Lapsang Souchong'];
const cities = ['Prague', 'Vienna', 'Berlin', 'Turin', 'Lyon', 'Kraków', 'Zürich'];

export async function fill({ address, url }: Broker) {
  const raw = await Raw.connect(address, { responseTimeoutMs: 60_000 });
  const names = [...new Set([largeTopic, ...others])];
  const topics = names.map((name, index) => ({
    name,
    numPartitions: name === largeTopic ? partitions : 1 + (index % 4),
    replicationFactor: 1,
    assignments: [],
    configs: name.endsWith('.retry') ? [{ name: 'retention.ms', value: '3600000' }] : [],
  }));
  const created = await raw.request('CreateTopics', 7, { topics, timeoutMs: 30_000, validateOnly: false });
  for (const { name, errorCode } of created.topics) if (errorCode !== 0) throw new Error(`${name}: ${errorCode}`);

  const now = Date.now();
  const batch = buildBatch(Array.from({ length: recordsInBatch }, (_, index) => order(index, now)));
  const batches = largeTopicRecords / recordsInBatch;
  const sent = Array.from({ length: batches }, (_, index) => {
    const startMs = now - (batches - index) * recordsInBatch;
    return produce(raw, largeTopic, index % partitions, shifted(batch, startMs));
  });
  const some = buildBatch(Array.from({ length: 500 }, (_, index) => order(index, now - 500)));
  await Promise.all([...sent, ...names.slice(1).map((name) => produce(raw, name, 0, some))]);
  raw.close();

  for (const [index, domain] of [...domains, ...domains].entries()) {
    const group = `${domain}-${index < domains.length ? 'mailer' : 'reporting'}`;
    const body = { topic: index % 3 === 0 ? largeTopic : `${domain}.customers`, to: `-${index * 7}` };
    await post(`${url}/groups/${group}/offsets`, body);
  }
}

function order(index: number, startMs: number) {
  const value = {
    id: `ord_${(100_000 + index * 7).toString(36)}`,
    status: ['placed', 'paid', 'shipped', 'delivered'][index % 4],
    customer: { id: 4000 + (index % 977), city: cities[index % cities.length] },
    items: [{ product: products[index % products.length], quantity: 1 + (index % 3), price: 4.5 + (index % 9) }],
    gift: index % 11 === 0,
  };
  return {
    timestamp: startMs + index,
    key: Buffer.from(`customer-${4000 + (index % 977)}`),
    value: Buffer.from(JSON.stringify(value)),
    headers: [{ key: 'source', value: Buffer.from(index % 5 === 0 ? 'mobile' : 'web') }],
  };
}

/** Copies a batch and shifts its timestamps so that they start at `startMs`. */
function shifted(batch: Buffer, startMs: number) {
  const copy = Buffer.from(batch);
  copy.writeBigInt64BE(BigInt(startMs), 27);
  // `setMaxTimestamp` also recomputes the batch's checksum.
  new BatchView(copy).setMaxTimestamp('CreateTime', BigInt(startMs + recordsInBatch - 1));
  return copy;
}

async function produce(raw: Raw, name: string, index: number, records: Buffer) {
  const topicData = [{ name, partitionData: [{ index, records }] }];
  const response = await raw.request('Produce', 9, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData });
  const { errorCode } = response.responses[0]!.partitionResponses[0]!;
  if (errorCode !== 0) throw new Error(`${name}-${index}: error ${errorCode}`);
}
