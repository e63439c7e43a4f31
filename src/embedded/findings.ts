/** Puts findings into the messages of failed tests. */
import {
  type ApplicationFinding,
  type ConnectedClient,
  FINDING_CODES,
  type FindingCode,
} from '../../protocol/samsa/diagnostics.ts';
import { didYouMean } from '../common/collections/closest-name.ts';

/** A failed wait lists this many. */
const MAX_LISTED = 5;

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
