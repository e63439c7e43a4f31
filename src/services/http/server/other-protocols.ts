import type { ServiceConfig } from '../../../broker/node/facade.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import { otherProtocol } from '../../../common/net/other-protocols.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';

/** Recognises the beginning of a Kafka request: a size below 16 MB, an API key and a version below 256. */
function isKafka(bytes: Buffer): boolean {
  return bytes.length >= 8 && bytes[0] === 0 && bytes[4] === 0 && bytes[6] === 0;
}

/**
 * Logs, once a minute for each kind, Kafka and TLS clients that connect to an `http://` address. The returned function
 * gets bytes that Node's parser refused, and tells whether such a client sent them. Do not answer Kafka clients: the
 * Java client takes "HTTP" for the size of a response and allocates 1.2 GB (KAFKA-4090).
 */
export function watchOtherProtocols(
  { advertisedListeners }: Pick<ServiceConfig, 'advertisedListeners'>,
  clock: Clock,
  logger: Logger,
): (failure: Error, clientHost: string | undefined) => boolean {
  const warnings = new RepeatedWarnings(clock);
  const kafka = advertisedListeners.map(({ name, host, port }) => `${name}://${hostAndPort(host, port)}`).join(', ');
  return (failure, clientHost) => {
    const bytes = 'rawPacket' in failure && Buffer.isBuffer(failure.rawPacket) ? failure.rawPacket : null;
    if (bytes === null) return false;
    const line = isKafka(bytes)
      ? `a Kafka client connected to the HTTP port. Kafka is on ${kafka}.`
      : otherProtocol(bytes) === 'TLS'
        ? 'a client began TLS on an http:// address. Use http:// in the client, or https:// in http.listeners.'
        : null;
    if (line === null) return false;
    warnings.warn(line, (leftOut) => logger.warn({ clientHost, leftOut }, line));
    return true;
  };
}
