/** The control interface has no authentication, so web pages must not reach it, cross-origin or by DNS rebinding. */
import { KafkaError } from '../../../protocol/errors.ts';
import { isAddress } from '../../common/platform/network/ip-address.ts';
import { isLocalName } from '../../services/http/server/local-names.ts';

const LOOPBACK_ADDRESS = /^(?:::ffff:)?127\.|^::1$/;
/** Browsers resolve these names without DNS (RFC 6761). */
const LOCALHOST = /(?:^|\.)localhost\.?$/;
/** Any machine on the LAN can claim an mDNS name. Kubernetes also uses `.local`, for its services. */
const MDNS_NAME = /(?<!\.cluster)\.local\.?$/;

/**
 * After DNS rebinding, a page sends its GET requests without `Origin` or `Sec-Fetch-Site`, so only its host name
 * reveals it.
 * @param host the host of `--control`
 * @param boundAddress the IP address that the server listens on
 */
export function rejectBrowsers(
  headers: Readonly<Record<string, string | string[] | undefined>>,
  host: string,
  boundAddress: string,
): void {
  const reject = (why: string): never => {
    throw new KafkaError('CLUSTER_AUTHORIZATION_FAILED', `the control interface rejects ${why}`);
  };
  if (headers.origin !== undefined || (headers['sec-fetch-site'] ?? 'none') !== 'none') reject('web pages');
  const name = String(headers.host ?? '')
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase();
  if (name === '' || isAddress(name) || LOCALHOST.test(name)) return;
  if (name !== host.toLowerCase()) {
    if (LOOPBACK_ADDRESS.test(boundAddress)) {
      reject(`the host name ${name}; use localhost or an IP address, or listen on other addresses with --control`);
    }
    if (!isLocalName(name) || MDNS_NAME.test(name))
      reject(`the host name ${name}; use an IP address or a service name`);
  }
  // A LAN host can also spoof a service name, and a container's port may be published on a desktop's loopback address.
  if (String(headers['user-agent']).startsWith('Mozilla/'))
    reject(`browsers that use the name ${name}; use an IP address`);
}
