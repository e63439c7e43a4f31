import { listOf, objectOf } from './schemas.ts';

const knownBytes = { type: ['integer', 'null'] } as const;
const numbers = { type: 'array', items: { type: 'number' } } as const;
const times = {
  type: 'array',
  items: { type: ['number', 'null'] },
  description: '99th percentile latency in milliseconds. Null if there were no requests',
} as const;

export const broker = objectOf({
  id: { type: 'integer' },
  clusterId: { type: 'string' },
  version: { type: 'string' },
  roles: { type: 'array', items: { type: 'string', enum: ['broker', 'controller'] } },
  startedMs: { type: 'integer', description: 'Milliseconds since the epoch' },
  listeners: {
    description: 'The addresses advertised to Kafka clients',
    ...listOf({ name: { type: 'string' }, protocol: { type: 'string' }, address: { type: 'string' } }),
  },
  http: { type: 'array', items: { type: 'string' }, description: 'The HTTP addresses' },
  logDirs: listOf({
    path: { type: 'string' },
    totalBytes: { ...knownBytes, description: 'The size of the disk, null if unknown' },
    usableBytes: { ...knownBytes, description: 'Free disk space, null if unknown' },
    isNearlyFull: {
      type: 'boolean',
      description:
        'Whether the disk is so full that new messages are being rejected, or soon will be, until space is freed',
    },
    usedBytes: { type: 'integer', description: 'The size of the partitions in this directory' },
    partitions: { type: 'integer' },
    error: { type: ['string', 'null'], description: 'KAFKA_STORAGE_ERROR if the directory is offline' },
  }),
});

export const history = objectOf({
  intervalMs: { type: 'integer' },
  seconds: { ...numbers, description: 'The end of the interval, in seconds since the epoch' },
  messagesIn: { ...numbers, description: 'Messages written per second' },
  bytesIn: { ...numbers, description: 'Bytes written per second' },
  bytesOut: { ...numbers, description: 'Bytes read by consumers per second' },
  produceMs: times,
  fetchMs: { ...times, description: `${times.description}. Excludes time spent waiting for new messages` },
  residentBytes: { ...numbers, description: 'The resident memory of the process, in bytes' },
  cpu: { ...numbers, description: 'The CPU usage of the process, in cores' },
});
