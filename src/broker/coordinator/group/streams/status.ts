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

/**
 * The maximum length of a status or error message. A protocol string holds at most 32,767 bytes, and each UTF-16 code
 * unit takes up to 3 bytes in UTF-8.
 */
const MAX_TEXT_LENGTH = 10_000;

export interface Status {
  readonly statusCode: number;
  readonly statusDetail: string;
}

export function status(name: keyof typeof CODES, statusDetail: string): Status {
  return { statusCode: CODES[name], statusDetail: shortened(statusDetail) };
}

/** Truncates status and error messages, which include client-chosen names and IDs and could be too long to encode. */
export function shortened(text: string): string {
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}...` : text;
}

export function isStatus({ statusCode }: Status, name: keyof typeof CODES): boolean {
  return statusCode === CODES[name];
}
