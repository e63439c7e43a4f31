import { ANONYMOUS } from '../../../common/security/principal.ts';

const PREFIX = 'samsa-http-';

/**
 * Returns the prefix of a user's transactional IDs. Write on an ID allows ending its transaction, so no user's prefix
 * starts with another's: it ends with a colon, and colons in the name are escaped (ADR 0028).
 * @param address the client's address if ACLs are enforced, because they can tell anonymous clients apart only by host
 */
export function transactionalIdPrefix(user: string, address: string | undefined): string {
  const prefix = `${PREFIX}${user.replace(/[%:]/g, encodeURIComponent)}:`;
  return user === ANONYMOUS.name && address !== undefined ? `${prefix}${address}:` : prefix;
}

/** Names the transactional IDs of one run of a node's HTTP server. No other run or node uses them. */
export class TransactionalIds {
  readonly #ofNode: string;
  readonly #ofRun: string;
  #poolCount = 0;

  /** @param runId is random, and has no colon */
  constructor(nodeId: number, runId: string) {
    this.#ofNode = `${nodeId}-`;
    this.#ofRun = `${nodeId}-${runId}-`;
  }

  /**
   * Returns the prefix for a new pool of a user's producers. If an ID were used again, its coordinator would forget the
   * outcome that a repeated request asks for.
   */
  newPool(userPrefix: string): string {
    return `${userPrefix}${this.#ofRun}${this.#poolCount++}`;
  }

  isOfEarlierRun(transactionalId: string): boolean {
    const name = transactionalId.slice(transactionalId.lastIndexOf(':') + 1);
    return transactionalId.startsWith(PREFIX) && name.startsWith(this.#ofNode) && !name.startsWith(this.#ofRun);
  }
}
