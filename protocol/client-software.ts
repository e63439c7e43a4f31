/** The names that client libraries report in ApiVersions (KIP-511). */

/** Matches librdkafka and its wrappers. */
export const LIBRDKAFKA = /rdkafka|^confluent-kafka/;
