/** Explains connection failures and suggests fixes. */

import { ConnectionError } from '../../common/net/client-socket.ts';
import { isTlsRecord } from '../../common/net/other-protocols.ts';
import type { Address } from './client-config.ts';

/** The code of the system error that caused a failure, such as ECONNREFUSED. */
export function systemCode(failure: unknown): string | undefined {
  for (let at = failure; at instanceof Error; at = at.cause) {
    if ('code' in at && typeof at.code === 'string') return at.code;
  }
  return undefined;
}

/** Whether a host name refers to this machine. */
export function isLocal(host: string): boolean {
  return host === 'localhost' || host === '::1' || host.startsWith('127.');
}

const STILL_STARTING = 'The broker may still be starting; its log shows what it is waiting for.';

export function connectAdvice(failure: unknown, { host, port }: Address): string {
  switch (systemCode(failure)) {
    case 'ECONNREFUSED':
      return isLocal(host)
        ? `Nothing is listening on local port ${port}: start the broker, or correct the port. In a container, publish the port.`
        : `Nothing is listening on port ${port} of ${host}, or the broker listens only on loopback: set listeners=PLAINTEXT://0.0.0.0:${port} on the broker.`;
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `This machine cannot resolve the name ${host}.`;
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return `No route to ${host}: check the network, any VPN, and that the name resolves to the right address.`;
    case 'ECONNRESET':
    case 'EPIPE':
      return `The connection was closed immediately. ${STILL_STARTING} A proxy, or reaching max.connections.per.ip, also causes this.`;
    default:
      return `Packets to ${host} are dropped: open port ${port} in the firewall or security group.`;
  }
}

/** Suggested fixes for Node's certificate error codes. */
const CERTIFICATE_ADVICE: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT:
    'The certificate is self-signed, or has the same subject as its CA: set ssl.truststore.location to it.',
  SELF_SIGNED_CERT_IN_CHAIN: "This machine does not trust the CA: set ssl.truststore.location to the CA's certificate.",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    "This machine does not trust the CA: set ssl.truststore.location to the CA's certificate.",
  UNABLE_TO_GET_ISSUER_CERT:
    'An intermediate certificate is missing: put the whole chain into the keystore of the broker.',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    "This machine does not trust the CA: set ssl.truststore.location to the CA's certificate.",
  CERT_HAS_EXPIRED:
    "The certificate has expired, or one of its CAs has: renew it, and update the broker's ssl.keystore.* settings or the truststore.",
  CERT_NOT_YET_VALID: 'The certificate is not valid yet: check the clocks of both machines.',
  CERT_SIGNATURE_FAILURE:
    "The CA that has the name of the certificate's issuer did not sign it: trust the right CA. If two trusted CAs share a name, the certificate needs an authority key ID.",
  INVALID_PURPOSE: 'The key usages of the certificate or of one of its CAs do not allow serverAuth: issue it again.',
  INVALID_CA: 'An issuer in the chain is not a CA: issue it with basicConstraints=CA:TRUE.',
  PATH_LENGTH_EXCEEDED: 'The chain has more intermediate CAs than one of its CAs allows.',
};

export function isCertificateError(failure: unknown): boolean {
  const code = systemCode(failure) ?? '';
  return code in CERTIFICATE_ADVICE || code === 'ERR_TLS_CERT_ALTNAME_INVALID';
}

export function certificateAdvice(failure: unknown, { host }: Address): string {
  const code = systemCode(failure) ?? '';
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const kind = /^[\d.]+$|:/.test(host) ? 'address' : 'name';
    return `The certificate does not match this host. Use one of its names, or issue a certificate for the ${kind} ${host}.`;
  }
  return CERTIFICATE_ADVICE[code] ?? "Check the broker's log for the reason.";
}

/** Identifies the kind of server that responded instead of a broker. */
export function identifyProtocol(failure: unknown): string {
  if (failure instanceof ConnectionError && failure.isWithoutResponse) {
    return 'The broker may be hung or still starting. Its log shows what it is waiting for, such as the other controllers of a new cluster.';
  }
  const received = failure instanceof ConnectionError ? failure.received : undefined;
  if (received?.toString('latin1').startsWith('HTTP')) {
    return 'An HTTP server responded (Samsa serves HTTP on 8082, the REST proxy port): use a port from listeners=.';
  }
  if (received !== undefined && isTlsRecord(received)) {
    return 'A TLS server responded: set security.protocol=SSL or SASL_SSL.';
  }
  if (received !== undefined) {
    return `A different program responded (the response started with ${received.toString('hex')}).`;
  }
  return `The connection was accepted, then closed. ${STILL_STARTING} The address may also be a proxy without a broker behind it, a listener with TLS or SASL, or the HTTP port of Samsa.`;
}
