import { ErrorCode } from '../../../protocol/errors.ts';
import type { OutcomeFields } from '../../../protocol/samsa/schema/define.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import type { Cluster } from '../cluster.ts';
import type { Api } from '../connection/broker-connection.ts';
import { throwIfFailed } from '../errors.ts';

/**
 * Sends one of Samsa's own requests (ADR 0200), and rejects if the response has an error. Resolves with null if the
 * broker does not serve the request. Nothing is sent to a broker that does not advertise it, such as Apache Kafka's.
 */
export async function sendIfSupported<Req extends Message, Res extends Message<OutcomeFields>>(
  cluster: Cluster,
  brokerId: number,
  api: Api<Req, Res>,
  body: Encodable<Req>,
): Promise<Decoded<Res> | null> {
  const link = await cluster.broker(brokerId);
  if (link.versionOf(api[0]) === undefined) return null;
  const response = await link.send(api, body);
  const outcome: Decoded<Message<OutcomeFields>> = response;
  if (outcome.errorCode === ErrorCode.UNSUPPORTED_VERSION) return null;
  throwIfFailed(outcome, `${api[0].name} to broker ${brokerId}`);
  return response;
}
