/** What the schemas of Samsa's own APIs have in common (ADR 0200). */
import { api, type Field, type Fields, int16, int32, type Message, string, type Versions } from '../../schema/table.ts';

/** Far above Apache Kafka's keys, which count up from 0. */
const FIRST_API_KEY = 29_000;

/** A key is never reused. */
const API_KEYS = {
  DescribeBrokerStatus: FIRST_API_KEY,
  AcceptLoss: FIRST_API_KEY + 1,
  DescribeDelayedMessages: FIRST_API_KEY + 2,
  DescribeFindings: FIRST_API_KEY + 3,
  DescribeClients: FIRST_API_KEY + 4,
  ReadTrace: FIRST_API_KEY + 5,
  ReadEvidence: FIRST_API_KEY + 6,
  DescribeLag: FIRST_API_KEY + 7,
  DescribeTraffic: FIRST_API_KEY + 8,
  FindNextRecords: FIRST_API_KEY + 9,
  DescribeRebalances: FIRST_API_KEY + 10,
  ReadMetricShare: FIRST_API_KEY + 11,
} as const;

export function isSamsaApi({ apiKey = -1 }: Pick<Message, 'apiKey'>): boolean {
  return apiKey >= FIRST_API_KEY;
}

export const NULLABLE = { nullable: '0+', default: null } as const;

/** The first fields of every response. */
const outcome = {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', NULLABLE),
};

export type OutcomeFields = typeof outcome;

/** Declares an API that broker listeners serve, and whose versions are all flexible. */
export function samsaApi<const Req extends Fields, const Res extends Fields>(definition: {
  readonly name: keyof typeof API_KEYS;
  readonly versions: Versions;
  readonly request: Req;
  readonly response: Res;
}) {
  return api<Req, OutcomeFields & Res>({
    ...definition,
    apiKey: API_KEYS[definition.name],
    flexible: '0+',
    listeners: ['broker'],
    response: { ...outcome, ...definition.response },
  });
}

/** A string from a known set. Decoding does not check it, because a later release may add values. */
export function oneOf<Value extends string>(versions: Versions): Field<Value> {
  return { kind: 'string', versions, options: {} };
}

/** Kafka's wire format has no nullable numbers, so a number that may be absent is a float64, with NaN for null. */
export function nullToNaN(value: number | null): number {
  return value ?? Number.NaN;
}

export function nanToNull(value: number): number | null {
  return Number.isNaN(value) ? null : value;
}

/** Truncates text that quotes a client or another cluster, so that one overlong string cannot fail a whole response. */
export function truncated(text: string): string {
  return text.slice(0, 10_000);
}
