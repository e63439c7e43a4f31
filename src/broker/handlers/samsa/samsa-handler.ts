import { KafkaError } from '../../../../protocol/errors.ts';
import { SOFTWARE_NAME } from '../../../../protocol/samsa/client-ids.ts';
import type { BrokerContext } from '../context.ts';

/** What all handlers of Samsa's own APIs declare (ADR 0200). Other clients must see the same ApiVersions as in Kafka. */
export const SAMSA_HANDLER = {
  isAdvertised: (_broker: unknown, clientSoftware: string) => clientSoftware === SOFTWARE_NAME,
};

/** @throws UNSUPPORTED_VERSION if diagnostics are off, so that clients treat the broker like one of Apache Kafka */
export function diagnosticsOf({ config, diagnostics }: BrokerContext): BrokerContext['diagnostics'] {
  if (config.samsaDiagnostics !== 'off') return diagnostics;
  throw new KafkaError('UNSUPPORTED_VERSION', `broker ${config.nodeId} has samsa.diagnostics=off`);
}
