/** PushTelemetry (KIP-714): receives a client's metrics. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { PUSH_TELEMETRY } from '../../../protocol/schema/72-push-telemetry.ts';
import { handler } from './handler.ts';
import { clientDescription } from './shared/client-description.ts';

export const pushTelemetry = handler({
  api: PUSH_TELEMETRY,
  access: 'everybody',
  isAdvertised: ({ clientMetrics }) => clientMetrics.isConfigured,

  async handle(request, context, broker) {
    broker.clientMetrics.checkAdvertised();
    await broker.clientMetrics.push(request, clientDescription(context, broker));
    return { errorCode: ErrorCode.NONE };
  },
});
