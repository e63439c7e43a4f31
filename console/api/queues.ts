import type { queueDetails, queueSummary } from '../../src/services/http/open-api/queues.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import type { Message } from './messages.ts';
import type { Confirmation, Planned } from './plans.ts';
import { get, post } from './request.ts';

export type Queue = FromSchema<typeof queueDetails>;

export type QueueSummary = FromSchema<typeof queueSummary>;

/** The number of unfinished messages, including messages that await a retry. */
export function backlogOf({ waiting, inFlight, delayed }: QueueSummary): number | null {
  return waiting === null ? null : waiting + (inFlight ?? 0) + (delayed ?? 0);
}

export interface DeadLetter extends Message {
  readonly id: string;
  readonly error: string | null;
  readonly deliveryCount: number;
  readonly deadLetteredAt: number;
}

interface DeadLetterPage {
  /** The dead letters, oldest first. */
  readonly deadLetters: readonly DeadLetter[];
  readonly next: string | null;
}

const MAX_DEAD_LETTERS = 50;

export function describeQueue(name: string, signal?: AbortSignal): Promise<Queue> {
  return get(pathOf(name), { signal });
}

export function readDeadLetters(name: string, after?: string, signal?: AbortSignal): Promise<DeadLetterPage> {
  return get(`${pathOf(name)}/dead-letters`, { query: { limit: MAX_DEAD_LETTERS, after }, signal });
}

/**
 * Retries or discards a queue's dead letters.
 * @param ids the IDs of the dead letters, or undefined for all of them
 */
export function resolveDeadLetters(
  name: string,
  action: 'retry' | 'discard',
  ids: readonly string[] | undefined,
  confirmation: Confirmation,
): Promise<Planned<{ count: number; warning?: string }>> {
  return post(`${pathOf(name)}/dead-letters/${action}`, {
    ...(ids === undefined ? { all: true } : { ids }),
    ...confirmation,
  });
}

export function setDeadLetterTopic(
  name: string,
  deadLetterTopic: string,
  confirmation: Confirmation,
): Promise<Planned> {
  return post(`${pathOf(name)}/settings`, { deadLetterTopic, ...confirmation });
}

function pathOf(name: string): string {
  return `queues/${encodeURIComponent(name)}`;
}
