import type { ServiceConfig } from '../../../broker/node/facade.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import { otherProtocol } from '../../../common/net/other-protocols.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';

/** Whether the bytes look like a Kafka request: the size is below 16 MB, and the API key and version are below 256. */
function isKafka(bytes: Buffer): boolean {
  return bytes.length >= 8 && bytes[0] === 0 && bytes[4] === 0 && bytes[6] === 0;
}

/**
 * Logs a message when a Kafka or TLS client connects to an `http://` address, at most once per minute for each kind of
 * client. The returned function takes an error from Node's HTTP parser and returns whether such a client caused it. The
 * caller must not send an HTTP response to a Kafka client: the Java client would read "HTTP" as a response size and
 * allocate 1.2 GB (KAFKA-4090).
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
      ? `a Kafka client connected to the HTTP port. Kafka clients must use ${kafka}.`
      : otherProtocol(bytes) === 'TLS'
        ? 'a client started a TLS handshake on an http:// address. Use http:// in the client, or https:// in http.listeners.'
        : null;
    if (line === null) return false;
    warnings.warn(line, (leftOut) => logger.warn({ clientHost, leftOut }, line));
    return true;
  };
}
