/** Puts findings into the messages of failed tests. */
import {
  type ApplicationFinding,
  type ConnectedClient,
  FINDING_CODES,
  type FindingCode,
} from '../../protocol/samsa/diagnostics.ts';
import type { Found } from '../broker/diagnostics/detectors/detector.ts';
import type { ConsumedMessage } from '../client/consume/consumed-message.ts';
import { didYouMean } from '../common/collections/closest-name.ts';
import { parseRecordJson } from '../common/collections/untrusted-json.ts';

/** A failed wait lists this many. */
const MAX_LISTED = 5;

/** The findings that count at the end of a test even if they have only just begun (ADR 0230). */
export const FINAL_CODES: ReadonlySet<FindingCode> = new Set([
  ...['starts-at-latest', 'missing-topic', 'empty-topic', 'open-transaction'],
  ...['poison-pill', 'stalled-consumer', 'missing-codec'],
] as const);

type Listed = Pick<ApplicationFinding, 'code' | 'status' | 'text' | 'advice'>;

export function listFindings(findings: readonly Listed[], limit = MAX_LISTED): string[] {
  const lines = findings.map(({ status, code, text, advice }) => `${status} (${code}): ${text} ${advice}`);
  return lines.length <= limit ? lines : [...lines.slice(0, limit), `and ${lines.length - limit} more findings`];
}

/** Throws a `TypeError` for an unknown code, which would otherwise ignore nothing without being noticed. */
export function checkCodes(codes: readonly FindingCode[]): void {
  if (!Array.isArray(codes)) throw new TypeError('ignore must be a list of finding codes');
  for (const code of codes) {
    if (!FINDING_CODES.includes(code))
      throw new TypeError(`there is no finding ${code}.${didYouMean(String(code), FINDING_CODES)}`);
  }
}

/**
 * On the wire, a crash looks like a shutdown. A test owns its records, so they may tell the two apart: this makes a
 * finding a warning if its consumer has stopped in front of a record that is malformed, unlike those around it.
 */
export function withMalformedRecord(finding: Found, records: readonly ConsumedMessage[]): Found {
  const parsed = records.map(({ offset, value }) => ({ offset, value, fields: fieldsOf(value) }));
  const valid = parsed.flatMap(({ offset, fields }) => (fields && offset !== finding.offset ? [fields] : []));
  const [next, ...later] = parsed.filter(({ offset }) => offset >= finding.offset!);
  if (next === undefined) return finding;
  const isJson =
    2 * parsed.filter(({ fields }) => fields).length >= parsed.length || String(next.value).startsWith('{');
  // kafkajs commits the records before the one that crashes it.
  const suspects = finding.library === 'kafkajs' ? [] : later.filter(({ value }) => value !== null);
  const invalid = [next, ...suspects].find(({ fields }) => fields === undefined);
  const lacking = valid[1]?.find((field) => !next.fields?.includes(field) && valid.every((all) => all.includes(field)));
  if (!isJson || (invalid ?? lacking) === undefined) return finding;
  const fault = invalid
    ? `${invalid.offset} is not valid JSON`
    : `${next.offset} lacks a field that its neighbours have`;
  return { ...finding, status: 'warning', text: `${finding.text} The record at offset ${fault}.` };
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
  if (typeof stack === 'string' && message !== '')
    Reflect.set(
      failure,
      'stack',
      stack.replace(message, () => longer),
    );
}
