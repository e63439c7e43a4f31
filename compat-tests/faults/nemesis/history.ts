/**
 * Turns the clients' event logs into a history for the simulation's checker. Each line starts with the machine's
 * monotonic time in microseconds, which all clients share:
 *
 *   produce PRODUCER PARTITION VALUE             before an idempotent write
 *   send TRANSACTION PARTITION VALUE COPY_OF     before a transactional write; COPY_OF is `-` for an original
 *   ack VALUE OFFSET                             after a write was acknowledged
 *   commit TRANSACTION, committed TRANSACTION    before a commit, and after it succeeded
 *   read READER PARTITION POSITION OFFSET VALUE  after a consumer at POSITION received a record
 *   offset GROUP PARTITION OFFSET                after an offset commit succeeded
 *   error CLIENT TEXT                            after an error reached the application
 *   note TEXT                                    for diagnosis only
 */
import { appendFileSync } from 'node:fs';
import type { Read, Transaction, Write } from '../../../test/simulation/transactions/history.ts';

export function logEvent(eventFile: string, ...words: unknown[]): void {
  appendFileSync(eventFile, `${process.hrtime.bigint() / 1000n} ${words.join(' ').replaceAll('\n', ' ')}\n`);
}

/** Returns the `transactions` and `reads` of a history, the acknowledged offset `commits`, and the `errors`. */
export function parseEvents(text: string) {
  const transactions = new Map<string, Transaction & { writes: Write[] }>();
  const writes = new Map<string, Write>();
  const producers = new Map<string, Write[]>();
  const reads: Read[] = [];
  const commits: { group: string; partition: string; offset: number }[] = [];
  const errors: string[] = [];
  const newWrite = (sentAt: number, partition: string, value: string, copyOf?: string) => {
    writes.set(value, { value, partition, copyOf, sentAt, acknowledgedAt: Infinity, offset: -1 });
    return writes.get(value)!;
  };
  const handlers: Record<string, (at: number, ...words: string[]) => unknown> = {
    produce(at, name, partition, value) {
      if (!producers.has(name)) producers.set(name, []);
      producers.get(name)!.push(newWrite(at, partition, value));
    },
    send(at, name, partition, value, copyOf) {
      if (!transactions.has(name)) transactions.set(name, { name, writes: [], commitAt: Infinity, outcome: 'aborted' });
      transactions.get(name)!.writes.push(newWrite(at, partition, value, copyOf === '-' ? undefined : copyOf));
    },
    ack: (at, value, offset) => Object.assign(writes.get(value)!, { acknowledgedAt: at, offset: Number(offset) }),
    commit: (at, name) => Object.assign(transactions.get(name)!, { commitAt: at, outcome: 'unknown' }),
    committed: (_at, name) => Object.assign(transactions.get(name)!, { outcome: 'committed' }),
    read(respondedAt, reader, partition, from, offset, value) {
      const messages = [{ offset: Number(offset), value }];
      reads.push({ reader, partition, from: Number(from), next: Number(offset) + 1, messages, respondedAt });
    },
    offset: (_at, group, partition, offset) => commits.push({ group, partition, offset: Number(offset) }),
    error: (_at, ...words) => errors.push(words.join(' ')),
    note() {},
  };
  for (const line of text.split('\n').filter(Boolean)) {
    const [at, event, ...words] = line.split(' ');
    handlers[event!]!(Number(at), ...words);
  }
  const idempotent = [...producers].flatMap(asTransactions);
  return { transactions: [...transactions.values(), ...idempotent], reads, commits, errors };
}

/**
 * An idempotent producer's acknowledged writes must all be present and in order, like those of a committed
 * transaction. Each of its other writes may or may not be present.
 */
function asTransactions([name, writes]: [string, Write[]]): Transaction[] {
  const isAcknowledged = ({ acknowledgedAt }: Write) => acknowledgedAt < Infinity;
  return [
    { name, writes: writes.filter(isAcknowledged), commitAt: -Infinity, outcome: 'committed' },
    ...writes
      .filter((write) => !isAcknowledged(write))
      .map((write): Transaction => ({ name, writes: [write], commitAt: -Infinity, outcome: 'unknown' })),
  ];
}

/** Converts the output of the `dump` command into one read operation per partition, in the checker's history format. */
export function parseDump(text: string): Read[] {
  const partitions = new Map<string, { offset: number; value: string }[]>();
  for (const record of text.split(' ').filter(Boolean)) {
    const [partition = '', offset, value = ''] = record.split(',');
    if (!partitions.has(partition)) partitions.set(partition, []);
    partitions.get(partition)!.push({ offset: Number(offset), value });
  }
  return [...partitions.keys()].sort().map((partition) => {
    const messages = partitions.get(partition)!;
    const next = messages.at(-1)!.offset + 1;
    return { reader: 'the final read', partition, from: 0, next, messages, respondedAt: Infinity };
  });
}

/** Summarizes the anomalies, giving a count and one example for each kind. */
export function summarize(anomalies: string[]): string {
  const kindOf = (anomaly: string) => anomaly.split(':')[0];
  return [...new Set(anomalies.map(kindOf))]
    .map((kind) => anomalies.filter((each) => kindOf(each) === kind))
    .map((same) => `${same.length} × ${same[0]}`)
    .join('; ');
}
