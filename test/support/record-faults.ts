/**
 * Generates imports in which several things go wrong at once, and judges their results. Every tool that copies records
 * into a topic is tested with it.
 */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { EmbeddedBroker, Fault } from '../../src/index.ts';

const PARTITIONS = 3;
const MAX_MESSAGE_BYTES = 1000;
/** Faults hit the first Produce requests, which even a short import sends while it isolates a rejected record. */
const MAX_NTH_REQUEST = 8;

export interface ImportScenario {
  /** A value is the record's index, padded with spaces. The topic rejects the records that are not valid. */
  readonly records: readonly { readonly key: string | null; readonly value: string; readonly isValid: boolean }[];
  /** Each fault hits one Produce request. */
  readonly faults: readonly Fault[];
  /** The Produce request during which the user interrupts the tool, counting from 1. */
  readonly interruptAt: number | undefined;
}

const RETRIABLE_ERRORS: readonly Fault[] = [
  { error: 'NOT_LEADER_OR_FOLLOWER' },
  { error: 'NOT_ENOUGH_REPLICAS', partition: 1 },
  { disconnect: true },
];
const LOST_ACKNOWLEDGEMENTS: readonly Fault[] = [
  { error: 'REQUEST_TIMED_OUT', after: true },
  { error: 'NOT_ENOUGH_REPLICAS_AFTER_APPEND', after: true, partition: 2 },
  { disconnect: true, after: true },
];

const nthRequest = fc.integer({ min: 1, max: MAX_NTH_REQUEST });

function faultsOf(kinds: readonly Fault[]): fc.Arbitrary<Fault[]> {
  const fault = fc.tuple(fc.constantFrom(...kinds), nthRequest).map(([kind, nth]) => ({ ...kind, nth }));
  return fc.array(fault, { maxLength: 2 });
}

/** The topic is compacted, so it rejects a record without a key. Records of 400 bytes fit only in small batches. */
const record = fc.record({
  key: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'g', null),
  size: fc.constantFrom(0, 0, 0, 0, 0, 400, 400, 2 * MAX_MESSAGE_BYTES),
});

/** Rejected records × retriable errors × lost acknowledgements × an interruption. */
export const importScenarios: fc.Arbitrary<ImportScenario> = fc
  .tuple(
    fc.array(record, { minLength: 1, maxLength: 30, size: 'max' }),
    faultsOf(RETRIABLE_ERRORS),
    faultsOf(LOST_ACKNOWLEDGEMENTS),
    fc.option(nthRequest, { nil: undefined, freq: 2 }),
  )
  .map(([records, errors, lostAcknowledgements, interruptAt]) => ({
    records: records.map(({ key, size }, at) => ({
      key,
      value: `${at}`.padEnd(size),
      isValid: key !== null && size < MAX_MESSAGE_BYTES,
    })),
    faults: [...errors, ...lostAcknowledgements],
    interruptAt,
  }));

/** Creates the target topic and injects the scenario's faults. A Produce request is held while `interrupt` runs. */
export async function prepareImport(
  broker: EmbeddedBroker,
  topic: string,
  { faults, interruptAt }: ImportScenario,
  interrupt: () => unknown,
): Promise<void> {
  const configs = {
    'max.message.bytes': MAX_MESSAGE_BYTES,
    'cleanup.policy': 'compact',
    'min.compaction.lag.ms': 86_400_000,
  };
  await broker.createTopic(topic, { numPartitions: PARTITIONS, configs });

  const interruptions: Fault[] = interruptAt === undefined ? [] : [{ nth: interruptAt, callback: interrupt }];
  broker.faults.clear();
  for (const fault of [...interruptions, ...faults]) {
    broker.faults.inject({ ...fault, api: 'Produce', topic, optional: true });
  }
}

/**
 * Checks the topic whenever the tool has stopped. Each key must have a prefix of its valid records, once and in order,
 * and all of them if the tool has reported success.
 */
export async function expectImported(
  broker: EmbeddedBroker,
  topic: string,
  { records }: ImportScenario,
  { isSuccess }: { readonly isSuccess: boolean },
): Promise<void> {
  const written = (await broker.records(topic)).map(({ value }) => Number(String(value)));
  const valid = records.flatMap(({ isValid }, at) => (isValid ? [at] : []));

  for (const key of new Set(records.map((each) => each.key))) {
    const hasKey = (at: number) => records[at]!.key === key;
    const found = written.filter(hasKey);
    const expected = valid.filter(hasKey);
    expect(found, `the records of key ${key}`).toEqual(isSuccess ? expected : expected.slice(0, found.length));
  }
}
