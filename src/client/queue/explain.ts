import { KafkaError } from '../../../protocol/errors.ts';
import { apiVersionsRequest } from '../../../protocol/schema/18-api-versions.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { connectAdvice, isCertificateError, systemCode } from '../connection/advice.ts';
import type { ClientConfig } from '../connection/client-config.ts';

/** Converts any thrown value to an `Error`. */
export function toError(failure: unknown): Error {
  if (typeof failure === 'object' && failure !== null && isErrorLike(failure)) return failure;
  return codedError('HANDLER_FAILED', textOf(failure), { cause: failure });
}

/** Formats an error thrown by a handler as the text that is stored in a dead letter. */
export function errorText(failure: unknown): string {
  const { name, message } = toError(failure);
  return `${textOf(name)}: ${textOf(message)}`;
}

/** Like `String`, but also accepts objects that have no conversion, such as `Object.create(null)`. */
function textOf(value: unknown): string {
  try {
    return String(value);
  } catch {
    return '[object Object]';
  }
}

/**
 * Detects errors by their properties, because `instanceof Error` is false for errors from another realm, such as Jest's
 * sandbox.
 */
function isErrorLike(failure: object): failure is Error {
  return 'message' in failure && 'name' in failure;
}

/** Converts a connection failure into a NETWORK_EXCEPTION that suggests which queue option to change. */
export function explained(failure: unknown, config: ClientConfig): Error {
  if (!(failure instanceof ConnectionError)) return toError(failure);
  const why = failure.cause instanceof Error ? `: ${failure.cause.message}` : '';
  const sentence = `${failure.message}${why}. ${adviceFor(failure, config)}`.trim();
  return new KafkaError('NETWORK_EXCEPTION', sentence, { cause: failure });
}

function adviceFor(failure: ConnectionError, { bootstrapServers, tls, sasl }: ClientConfig): string {
  const code = systemCode(failure);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'Set brokers to a host name that the certificate covers.';
  if (isCertificateError(failure)) return "Set ssl: { ca } to the certificate of the broker's CA.";
  const address = bootstrapServers.find(({ host, port }) => hostAndPort(host, port) === failure.peer);
  if (address === undefined) return 'This address comes from the advertised.listeners config of a broker.';
  if (code === 'ECONNREFUSED' || code === 'ENOTFOUND') return connectAdvice(failure, address);
  if (failure.received?.toString('latin1').startsWith('HTTP')) {
    return 'An HTTP server responded: use the port for Kafka clients.';
  }
  // ApiVersions is the first request on a connection. If a later request timed out, the connection worked, so a missing
  // `ssl` or `sasl` option cannot be the cause.
  if (failure.isWithoutResponse && failure.timedOutRequest !== apiVersionsRequest.name) return '';
  const missing = [...(tls === undefined ? ['ssl'] : []), ...(sasl === undefined ? ['sasl'] : [])];
  return missing.length === 0 ? '' : `The listener may need the option ${missing.join(' or ')}.`;
}
