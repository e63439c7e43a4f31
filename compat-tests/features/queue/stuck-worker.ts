/**
 * `stuck-worker.ts ADDRESS QUEUE`: a worker whose handler returns only when its signal is aborted. Prints each event.
 */
import { KafkaError, queue } from 'samsa-kafka/queue';

const [brokers = '', name = ''] = process.argv.slice(2);
const worker = queue(name, { brokers }).process(({ signal }) => {
  console.log('started');
  return new Promise((resolve) => signal.addEventListener('abort', resolve));
});
// On Apache Kafka, it warns that retries have no delay.
worker.on('warning', () => {});
worker.on('lost', (_, error) => {
  console.log(`lost ${error instanceof KafkaError ? error.error : error}`);
  void worker.close();
});
