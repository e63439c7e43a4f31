/** Helpers shared by the delegation token APIs: access checks and principal conversion. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { ANONYMOUS, type Principal, principalName, splitPrincipal } from '../../../common/security/principal.ts';
import type { RequestContext } from '../request-context.ts';

/**
 * Throws DELEGATION_TOKEN_REQUEST_NOT_ALLOWED if the client authenticated with a token, or did not authenticate at all.
 * Requests forwarded by another broker count as authenticated.
 */
export function checkTokenRequest({ principal, securityProtocol, isForwarded }: RequestContext): void {
  const isUnknown =
    !isForwarded && (securityProtocol === 'PLAINTEXT' || (securityProtocol === 'SSL' && isAnonymous(principal)));
  if (!isUnknown && !principal.tokenAuthenticated) return;
  const problem = isUnknown ? 'is not authenticated' : 'authenticated with a delegation token';
  throw new KafkaError(
    'DELEGATION_TOKEN_REQUEST_NOT_ALLOWED',
    `this connection ${problem}; to manage tokens, connect as a user with SASL or a client certificate`,
  );
}

function isAnonymous({ type, name }: Principal): boolean {
  return type === ANONYMOUS.type && name === ANONYMOUS.name;
}

export function wirePrincipal(text: string): { principalType: string; principalName: string } {
  const { type, name } = splitPrincipal(text);
  return { principalType: type, principalName: name };
}

/** Returns the principal named in the request or, if there is none, the principal that sent the request. */
export function namedOrRequester(
  { principal }: RequestContext,
  named: { readonly type: string | null; readonly name: string | null },
): string {
  return named.name ? principalName({ type: named.type ?? '', name: named.name }) : principalName(principal);
}

const FIRST_VERSION_WITH_REQUESTER = 3;

/** A token's owner and requester, as CreateDelegationToken and DescribeDelegationToken return them. */
export function tokenPrincipals(owner: string, requester: string, { apiVersion }: RequestContext) {
  if (apiVersion < FIRST_VERSION_WITH_REQUESTER) return wirePrincipal(owner);
  const { principalType, principalName: name } = wirePrincipal(requester);
  return {
    ...wirePrincipal(owner),
    tokenRequesterPrincipalType: principalType,
    tokenRequesterPrincipalName: name,
  };
}
