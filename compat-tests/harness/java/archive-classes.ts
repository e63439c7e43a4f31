/** `archive-classes.ts OPTION…`: starts and stops Apache Kafka in a JVM with these options. */
import { startBroker } from '../broker.ts';

const broker = await startBroker({ kind: 'kafka', java: process.argv.slice(2) });
await broker.close();
