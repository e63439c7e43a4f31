/**
 * Rejects requests from web pages. The control interface has no authentication, so a page must not be able to reach it,
 * either with a cross-origin request or through DNS rebinding.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { isAddress } from '../../common/platform/network/ip-address.ts';
import { isLocalName } from '../../services/http/server/local-names.ts';

const LOOPBACK_ADDRESS = /^(?:::ffff:)?127\.|^::1$/;
/**
 * Matches `localhost` and its subdomains. Browsers resolve these names without DNS (RFC 6761), so they are safe from
 * DNS rebinding.
 */
const LOCALHOST = /(?:^|\.)localhost\.?$/;
/**
 * Matches mDNS names, which are not trusted because any machine on the LAN can claim one. Kubernetes service names,
 * which end in `.cluster.local`, are excluded.
 */
const MDNS_NAME = /(?<!\.cluster)\.local\.?$/;

/**
 * Throws if a request may come from a web page. After DNS rebinding, a page's GET requests carry no `Origin` or
 * `Sec-Fetch-Site` header, so the host name is the only way to detect them.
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
    if (!isLocalName(name) || MDNS_NAME.test(name)) {
      reject(`the host name ${name}; use an IP address or a service name`);
    }
  }
  // Reject browsers even when they use a service name. Another host on the LAN can spoof such a name too, and a
  // container's port may be published on a desktop's loopback address, where a browser can reach it.
  if (String(headers['user-agent']).startsWith('Mozilla/')) {
    reject(`browsers that use the name ${name}; use an IP address`);
  }
}
