/** The checks that Samsa adds to Apache Kafka's, and that no other config turns off. See docs/reference/differences.md. */
export const SAFEGUARDS = [
  'coordinator-reads',
  'dead-letter-access',
  'deleted-users',
  'duplicate-records',
  'first-sequence',
  'init-once',
  'last-copies',
  'missing-volumes',
  'queue-acls',
  'replaced-connections',
  'system-topics',
] as const;

export type Safeguard = (typeof SAFEGUARDS)[number];

export interface SafeguardConfig {
  readonly samsaDisabledSafeguards: readonly string[];
}

export function hasSafeguard(config: SafeguardConfig, safeguard: Safeguard): boolean {
  return !config.samsaDisabledSafeguards.includes(safeguard);
}

/** The end of an error message that a safeguard causes. */
export function offSwitch(safeguard: Safeguard): string {
  return `samsa.disabled.safeguards=${safeguard} turns this check off`;
}
