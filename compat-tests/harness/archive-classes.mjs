/** `archive-classes.mjs OPTION…`: starts and stops Apache Kafka in a JVM with these options. */
import { startKafka } from './kafka.mjs';

const broker = await startKafka({ java: process.argv.slice(2) });
await broker.stop();
