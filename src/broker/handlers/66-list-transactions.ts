/** ListTransactions, filtered by state, producer, duration (KIP-994) and transactional ID pattern (KIP-1152). */

import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { LIST_TRANSACTIONS } from '../../../protocol/schema/66-list-transactions.ts';
import { PatternError, type PatternMatcher } from '../../common/patterns/pattern-matcher.ts';
import { abridged } from '../../common/text/wording.ts';
import type { ListedTransaction } from '../coordinator/transaction/requests.ts';
import { isAllowed, isAllowedSomewhere, wouldAllow } from './access/access.ts';
import { handler } from './handler.ts';
import { matcherFor } from './shared/client-patterns.ts';

export const listTransactions = handler({
  api: LIST_TRANSACTIONS,
  access: 'byHandler',

  async handle(
    { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern, asksCoverage },
    context,
    broker,
  ) {
    const coverage = asksCoverage ? broker.transactions.coverage() : null;
    const { transactions, unknownStates } = await broker.transactions.list({
      states: stateFilters,
      producerIds: producerIdFilters,
      longerThanMs: durationFilter,
    });
    // Remove the IDs that the client may not see before matching the pattern. Otherwise, the time taken by the match
    // could reveal information about them.
    const visible = transactions.filter(({ transactionalId }) =>
      isAllowed(broker, context, AclOperation.DESCRIBE, ResourceType.TRANSACTIONAL_ID, transactionalId),
    );
    // Skip pattern matching for clients without any DESCRIBE permission, so that they cannot keep the regular
    // expression sandbox busy. For all other clients, validate the pattern even if no transactions are visible.
    const mayMatch = () =>
      visible.length > 0 || isAllowedSomewhere(broker, context, AclOperation.DESCRIBE, ResourceType.TRANSACTIONAL_ID);
    const transactionStates =
      transactionalIdPattern && mayMatch()
        ? await withMatchingId(visible, transactionalIdPattern, matcherFor(broker, context, 're2'))
        : visible;
    // Only clients that may abort transactions learn whether any are hidden from them.
    const mayAbort = () =>
      [AclOperation.ALTER, AclOperation.CLUSTER_ACTION].some((operation) =>
        wouldAllow(broker.authorizer, context, operation, ResourceType.CLUSTER, CLUSTER_NAME),
      );
    const isUnfiltered = asksCoverage && visible.length === transactions.length && mayAbort();
    return { unknownStateFilters: unknownStates, transactionStates, coverage, isUnfiltered };
  },
});

async function withMatchingId(transactions: readonly ListedTransaction[], pattern: string, match: PatternMatcher) {
  try {
    const ids = new Set(
      await match(
        pattern,
        transactions.map(({ transactionalId }) => transactionalId),
      ),
    );
    return transactions.filter(({ transactionalId }) => ids.has(transactionalId));
  } catch (cause) {
    if (!(cause instanceof PatternError)) throw cause;
    if (cause.code === 'BUSY') throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', cause.message, { cause });
    const message = `cannot filter transactional IDs by ${abridged(pattern)}: ${cause.description}; patterns use RE2 syntax`;
    throw new KafkaError('INVALID_REGULAR_EXPRESSION', message, { cause });
  }
}
