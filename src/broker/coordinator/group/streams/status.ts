/** The statuses that heartbeat responses report alongside a member's tasks. */

/** Kafka's status codes. */
const CODES = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
  MISSING_CLIENT_TAGS: 6,
} as const;

/** A wire string holds at most 32,767 bytes, and a UTF-16 code unit encodes to at most 3. */
const MAX_TEXT_LENGTH = 10_000;

export interface Status {
  readonly statusCode: number;
  readonly statusDetail: string;
}

export function status(name: keyof typeof CODES, statusDetail: string): Status {
  return { statusCode: CODES[name], statusDetail: shortened(statusDetail) };
}

/** Statuses and errors include client-chosen topic names and IDs, so they may be too long for the response. */
export function shortened(text: string): string {
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}...` : text;
}

export function isStatus({ statusCode }: Status, name: keyof typeof CODES): boolean {
  return statusCode === CODES[name];
}
