/** Finds the risks that the runs with a fault cannot show. */
import { adviceLine } from '../../common/text/advice.ts';
import type { Problem, Setup } from '../options.ts';
import { Run } from '../run/run.ts';
import type { Reference } from './reference.ts';

export interface Warning {
  readonly problem: Problem;
  readonly text: string;
  readonly advice: string;
}

/**
 * The minimum number of writes for reporting a new producer per write. Fewer connections may just be one per broker.
 */
const MIN_WRITES = 4;

const STARTS_AT_LATEST: Warning = {
  problem: 'starts-at-latest',
  text: 'A new group starts at the latest offset, so a crash before its first commit loses records.',
  advice: 'Set auto.offset.reset=earliest, or fromBeginning: true in kafkajs.',
};

const ACKS_1: Warning = {
  problem: 'acks-1',
  text: 'The producer uses acks=1, so a leader election can lose records that were acknowledged.',
  advice: 'Set acks=all.',
};

export async function warningsAbout(setup: Setup, reference: Reference): Promise<Warning[]> {
  return [
    ...((await skipsInputAsNewGroup(setup, reference)) ? [STARTS_AT_LATEST] : []),
    ...(reference.traits.has('acks-1') ? [ACKS_1] : []),
    ...findingsIn(reference),
  ];
}

/**
 * Returns the broker's findings as warnings. Creating a producer per request is detected here instead, because a
 * reference run is too short to reach the broker's threshold.
 */
export function findingsIn({ sample: { findings, history } }: Reference): Warning[] {
  const reconnecting = [...history.producers]
    .filter(([, { length }]) => length >= MIN_WRITES)
    .filter(([, connections]) => new Set(connections).size === connections.length);
  return [
    ...findings.filter(({ status, code }) => status === 'warning' && code !== 'producer-per-record'),
    ...reconnecting.map(([topic]) => ({
      text: `The application opens a new connection for each write to ${topic}.`,
      advice: 'Create one producer at startup, and share it.',
    })),
  ].map((finding) => ({ problem: 'finding', text: finding.text, advice: adviceLine(finding) }));
}

/**
 * Tests whether a group without committed offsets skips input that arrives while the application is down. The runs with
 * faults cannot show this, because they start with committed offsets.
 */
async function skipsInputAsNewGroup(setup: Setup, reference: Reference): Promise<boolean> {
  const { traits, profile, isBatch, waves } = reference;
  if (!traits.has('lists-latest') || !profile.commits || !profile.records || isBatch) return false;
  const records = waves.map((wave) => ({ ...wave, requests: [] }));
  return Run.of(setup, { ...reference, subscriptions: [] }, records, async (run) => {
    if (!(await run.warmUp())) return false;
    await run.app.kill();
    run.history.traits.delete('skipped-input');
    await run.input.release();
    await run.restart();
    await run.timing.wait('the application to start', () => run.isReady);
    return run.history.traits.has('skipped-input');
  });
}
