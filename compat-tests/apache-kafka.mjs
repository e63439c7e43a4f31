/**
 * Runs stock Apache Kafka as one combined KRaft node, to validate the suites: `node compat-tests/apache-kafka.mjs
 * 19092`, then `npm run test:compat -- --against 127.0.0.1:19092`. Its data is temporary; Ctrl+C stops it.
 */
import { startKafka } from './harness/kafka.mjs';

// Leave JIT compilation fully enabled, because this broker may also be used for benchmarks.
const broker = await startKafka({ port: Number(process.argv[2] ?? 19092), java: ['-Xmx1g'], log: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => broker.stop());
process.exitCode = (await broker.exited) ?? 1;
await broker.stop();
