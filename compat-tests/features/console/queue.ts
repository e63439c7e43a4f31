/**
 * Sets up a queue in an unhealthy state, with busy workers, a backlog, messages that keep failing, and dead letters.
 */
import { type Queue, type QueueMessage, queue, Reject } from 'samsa-kafka/queue';
import type { Broker } from '../../harness/broker.ts';
import { type BodyOf, fetchJson } from '../../harness/http.ts';
import { until } from '../../harness/wait.ts';

type Mail = ReturnType<typeof mail>;
type State = BodyOf<'queueDetails'>;

const mail = (to: string, template = 'order-shipped') => ({
  to,
  template,
  order: `ord_${to.length}k${to.charCodeAt(0)}`,
});

/** Resolves with a function that stops the workers. */
export async function startQueue({ address: brokers, url }: Broker) {
  const queues: Queue<Mail>[] = [];
  const open = (clientId: string) => {
    queues.push(queue('emails', { brokers, clientId, retryDelayMs: 0 }));
    return queues.at(-1)!;
  };
  const state = () => fetchJson<State>(`${url}/queues/emails`);
  /**
   * Adds the values to the queue, and runs a worker whose handler fails until `isDone` reports that the queue is in the
   * desired state.
   */
  const fail = async (values: Mail[], isDone: (state: State) => boolean, { isOnce = false } = {}) => {
    const emails = open('setup');
    for (const value of values) await emails.add(value);
    const handle = (message: QueueMessage<Mail>) => {
      if (isOnce) void worker.pause();
      throw message.json().to.includes('@') ? new Error('the mail server is busy') : new Reject('no address');
    };
    const worker = emails.process(handle, { concurrency: isOnce ? values.length : 1 });
    await worker.on('failed', () => {}).ready();
    await until('failures', async () => isDone(await state()));
    await emails.close();
  };
  const dead = [mail('grace.example.com'), mail('edsger@example.invalid', 'invoice'), mail('barbara', 'welcome')];
  await fail(dead, ({ deadLetters }) => deadLetters === dead.length);
  const failing = [mail('ada@example.com'), mail('alan@example.com')];
  await fail(failing, ({ retrying }) => retrying === failing.length, { isOnce: true });

  const first = open('mailer-1');
  const second = open('mailer-2');
  await first.send(Array.from({ length: 1284 }, (_, n) => ({ value: JSON.stringify(mail(`u${n}@example.com`)) })));
  first.process(() => new Promise(() => {}), { concurrency: 10 });
  second.process(() => new Promise(() => {}), { concurrency: 6 });
  await until('busy workers', async () => (await state()).inFlight === 16);
  return async () => {
    await Promise.all(queues.map((each) => each.close({ force: true })));
  };
}
