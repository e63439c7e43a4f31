/** A child process that generates consumer load. Each of its connections repeatedly reads a log from the beginning. */

import { Histogram } from '../../compat-tests/harness/histogram.ts';
import { FetchConnection } from './fetch-connection.ts';
import { serveLoad } from './load-process.ts';

export interface FetchLoad {
  readonly address: string;
  readonly topicId: string;
  readonly partitions: number[];
  readonly endOffsets: number[];
  readonly connections?: number;
}

serveLoad(async (options: FetchLoad) => {
  const { address, partitions, endOffsets, connections: count = 1 } = options;
  const connections: FetchConnection[] = [];
  const latencies = new Histogram();
  for (let i = 0; i < count; i++) {
    const own = partitions.filter((_, place) => partitions.length < count || place % count === i);
    const left = new Set(own);
    const connection = new FetchConnection({
      ...options,
      partitions: own,
      onBatch(partition, _baseOffset, nextOffset) {
        if (nextOffset >= endOffsets[partition]!) left.delete(partition);
        if (left.size > 0) return;
        for (const each of own) left.add(each);
        connection.seek(0);
      },
      onResponse: (ms) => latencies.record(ms),
    });
    await connection.connect(address);
    connections.push(connection);
  }
  const sum = (key: 'requests' | 'messages' | 'bytes') =>
    connections.reduce((total, connection) => total + connection[key], 0);
  return {
    go() {
      for (const connection of connections) connection.fetch();
    },
    reset() {
      for (const connection of connections) connection.reset();
      latencies.reset();
    },
    report() {
      const counts = { requests: sum('requests'), messages: sum('messages'), bytes: sum('bytes') };
      return { ...counts, latencies: latencies.toJSON() };
    },
    async stop() {
      await Promise.all(connections.map((connection) => connection.stop()));
      return { messages: 0 };
    },
  };
});
