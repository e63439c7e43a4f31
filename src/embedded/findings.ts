/** Puts findings into the messages of failed tests. */

import {
  type ApplicationFinding,
  type ConnectedClient,
  FINDING_CODES,
  type FindingCode,
} from '../../protocol/samsa/diagnostics.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import { type Detection, type Stop, showAndSkip, showRecord } from '../broker/diagnostics/detectors/detector.ts';
import type { ConsumedMessage } from '../client/consume/consumed-message.ts';
import { parseRecordJson } from '../common/json/untrusted-json.ts';
import { commandLines } from '../common/text/advice.ts';
import { didYouMean } from '../common/text/closest-name.ts';
import { codedError } from '../common/text/coded-errors.ts';
import { listOf } from './read-options.ts';

/** A failed wait lists this many. */
const MAX_LISTED = 5;
/** How many records are examined on each side of the offset at which a consumer has stopped. */
const NEIGHBOURS = 20;
/** A consumer that dies without a final commit may have been far ahead of its committed offset. */
const MAX_UNCOMMITTED = 1000;

/** The findings that count at the end of a test even if they have only just begun (ADR 0135). */
export const FINAL_CODES: ReadonlySet<FindingCode> = new Set([
  'starts-at-latest',
  'missing-topic',
  'empty-topic',
  'open-transaction',
  'slow-handler',
  'poison-pill',
  'stalled-consumer',
  'slow-batch',
  'missing-codec',
  'unknown-schema-id',
] as const);

type Listed = Pick<ApplicationFinding, 'code' | 'status' | 'text' | 'advice' | 'commands'>;

function render(finding: Listed): string {
  const { status, code, text, advice } = finding;
  return [`${status} (${code}): ${text} ${advice}`, ...commandLines(finding)].join('\n  ');
}

export function listFindings(findings: readonly Listed[], limit = MAX_LISTED): string[] {
  const lines = findings.map(render);
  return lines.length <= limit ? lines : [...lines.slice(0, limit), `and ${lines.length - limit} more findings`];
}

/** Throws a `TypeError` for an unknown code, which would otherwise ignore nothing without being noticed. */
export function codesOf(name: string, given: unknown): FindingCode[] {
  return listOf(name, given, (_, code) => {
    const known = FINDING_CODES.find((each) => each === code);
    if (known !== undefined) return known;
    throw codedError('INVALID_ARGUMENT', `there is no finding ${code}.${didYouMean(String(code), FINDING_CODES)}`);
  });
}

export function rangeAround({ partition, offset, wasKilled }: Stop) {
  const maxMessages = NEIGHBOURS + (wasKilled ? MAX_UNCOMMITTED : NEIGHBOURS);
  return { partition, offset: Math.max(0, offset - NEIGHBOURS), maxMessages };
}

type Malformed = { readonly offset: number; readonly fault: string };

/**
 * On the wire, a crash looks like a shutdown. A test owns its records, so they may tell the two apart: this finds a
 * record where the consumer has stopped that is malformed, unlike those around it.
 */
export function malformedRecord(
  { library }: Detection,
  stop: Stop,
  records: readonly ConsumedMessage[],
): Malformed | undefined {
  const parsed = records.map(({ offset, value }) => ({ offset, value, fields: fieldsOf(value) }));
  const valid = parsed.flatMap(({ offset, fields }) => (fields && offset !== stop.offset ? [fields] : []));
  const [next, ...later] = parsed.filter(({ offset }) => offset >= stop.offset);
  const isJson =
    2 * parsed.filter(({ fields }) => fields).length >= parsed.length || String(next?.value).startsWith('{');
  if (next === undefined || !isJson) return undefined;
  // With auto-commit, close() in a finally block also commits the record that has raised the exception.
  const mayHaveCommittedIt = !stop.wasKilled && stop.offset > stop.firstOffset;
  const previous = parsed.filter(({ offset }) => mayHaveCommittedIt && offset === stop.offset - 1);
  // kafkajs commits exactly the records before the one that crashes it.
  const suspects = library === 'kafkajs' ? [] : [...previous, ...later].filter(({ value }) => value !== null);
  const invalid = [next, ...suspects].find(({ fields }) => fields === undefined);
  if (invalid !== undefined) return { offset: invalid.offset, fault: 'is not valid JSON' };
  const lacksField = valid[1]?.some((name) => !next.fields?.includes(name) && valid.every((all) => all.includes(name)));
  return lacksField ? { offset: next.offset, fault: 'lacks a field that its neighbours have' } : undefined;
}

export function withMalformedRecord(finding: Detection, stop: Stop, { offset, fault }: Malformed): Detection {
  const text = `${finding.text} In ${partitionName(stop)}, the record at offset ${offset} ${fault}.`;
  const advice = 'Catch errors in the handler. If it already does, wait for its commit before you stop it.';
  const remedy =
    offset < stop.offset
      ? {
          advice: `${advice} The group has already committed that record.`,
          commands: [showRecord('See the record', stop, offset)],
          action: null,
        }
      : { advice, ...showAndSkip(finding.groupId!, stop, offset) };
  return { ...finding, status: 'warning', text, ...remedy };
}

function fieldsOf(value: Buffer | null): string[] | undefined {
  try {
    const json = parseRecordJson(value?.toString() ?? '');
    return typeof json === 'object' && json !== null && !Array.isArray(json) ? Object.keys(json) : [];
  } catch {
    return undefined;
  }
}

/** Says why nothing may have arrived, if the clients' activity shows it. */
export function hintsFrom(clients: readonly ConnectedClient[], topic?: string): string[] {
  if (clients.length === 0) return ["No client has connected. Is the application running, with this broker's address?"];
  const written = [...new Set(clients.flatMap(({ produces }) => produces))];
  if (topic === undefined || written.length === 0 || written.includes(topic)) return [];
  return [`No client has produced to ${topic}, only to ${written.slice(0, MAX_LISTED).join(', ')}.`];
}

/** Appends lines to an error's message, and to the copy of the message in its stack, which test runners print. */
export function appendLines(failure: unknown, lines: readonly string[]): void {
  if (typeof failure !== 'object' || failure === null || lines.length === 0) return;
  const { message, stack } = Object(failure);
  if (typeof message !== 'string') return;
  const longer = [message, ...lines].join('\n');
  Reflect.set(failure, 'message', longer);
  if (typeof stack === 'string' && message !== '') {
    Reflect.set(
      failure,
      'stack',
      stack.replace(message, () => longer),
    );
  }
}
