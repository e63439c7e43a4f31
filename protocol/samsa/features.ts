/**
 * A broker lists this feature in its registration if it derives a default `min.insync.replicas` from the replica count
 * (ADR 0061). It is never finalized, so Apache Kafka's controllers accept and store it.
 */
export const DERIVED_MIN_ISR_FEATURE = {
  name: 'samsa.derived.min.isr',
  minSupportedVersion: 0,
  maxSupportedVersion: 1,
} as const;
