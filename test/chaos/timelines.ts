/** Builds the evidence of a run from its events. The input is partition 0 of `orders`. */
import type { Item } from '../../src/chaos/outputs/item.ts';
import type { Entry, Trait } from '../../src/chaos/run/history.ts';
import type { CallEvent } from '../../src/chaos/run/http-api.ts';
import type { Evidence } from '../../src/chaos/verdict/evidence.ts';

/** A trait stands for the action that records it. */
export type Step = Entry | Trait;

function request(api: string, offset: number, endOffset: number | null = null, more: object = {}): Entry {
  const partitions = [{ topic: 'orders', partition: 0, offset, endOffset, records: 0, bytes: 0, error: null }];
  return { text: api, isAction: false, request: { api, partitions, outcome: 'completed', ...more } };
}

export const fetch = (first: number, last = first, api = 'Fetch'): Entry => request(api, first, last + 1);
export const commit = (offset: number, api = 'OffsetCommit'): Entry => request(api, offset);
export const endTransaction = (committed: boolean): Entry => request('EndTxn', 0, null, { committed });
export const WRITTEN = request('Produce', 0);
export const REFUSED: Entry = { ...WRITTEN, hasFailed: true };
export const DROPPED: Entry = { ...request('Produce', 0, null, { outcome: 'closed' }), hasFailed: true };
export const acknowledged = (driven: number): Entry => ({ text: 'request', isAction: false, driven });

/** @param items none for a database */
export function called(outcome: CallEvent['outcome'], ...items: Item[]): Entry {
  return { text: `call (${outcome})`, isAction: false, call: { items, outcome } };
}

export function history(...steps: Step[]): Pick<Evidence, 'timeline' | 'traits'> {
  const timeline = steps.map((step) => (typeof step === 'string' ? { text: step, isAction: true, trait: step } : step));
  const traits = new Set(steps.filter((step) => typeof step === 'string'));
  return { timeline, traits };
}
