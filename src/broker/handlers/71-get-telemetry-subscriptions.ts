/** GetTelemetrySubscriptions (KIP-714): returns the metrics that the client should push and the push interval. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { GET_TELEMETRY_SUBSCRIPTIONS } from '../../../protocol/schema/71-get-telemetry-subscriptions.ts';
import { handler } from './handler.ts';
import { clientDescription } from './shared/client-description.ts';

/** The accepted codecs, in order of preference: zstd, lz4, gzip, snappy. */
const ACCEPTED_COMPRESSION = [4, 3, 1, 2];

export const getTelemetrySubscriptions = handler({
  api: GET_TELEMETRY_SUBSCRIPTIONS,
  access: 'everybody',
  /**
   * Advertised only if client metrics are configured, because clients that see the telemetry APIs request subscriptions
   * on every connection, and librdkafka logs each request. Apache Kafka likewise requires a metrics reporter.
   */
  isAdvertised: ({ clientMetrics }) => clientMetrics.isConfigured,

  async handle({ clientInstanceId: requested }, context, broker) {
    broker.clientMetrics.checkAdvertised();
    const subscription = await broker.clientMetrics.subscribe(requested, clientDescription(context, broker));
    return {
      errorCode: ErrorCode.NONE,
      clientInstanceId: subscription.clientInstanceId,
      subscriptionId: subscription.subscriptionId,
      acceptedCompressionTypes: ACCEPTED_COMPRESSION,
      pushIntervalMs: subscription.pushIntervalMs,
      telemetryMaxBytes: broker.clientMetrics.maxBytes,
      deltaTemporality: true,
      requestedMetrics: subscription.metrics,
    };
  },
});
