/** Bugs that can be deliberately injected into the transaction coordinator. The simulation must detect each of them. */
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { TransactionCoordinator } from '../../../src/broker/coordinator/transaction/transaction-coordinator.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { runFencing } from './run-fencing.ts';

export const plantedFencingBugs = {
  'a deposed coordinator refuses a commit from its own state': {
    run: runFencing,
    violation: /nobody has fenced .* INVALID_TXN_STATE/,
    plant: () =>
      replace(
        TransactionCoordinator.prototype,
        'endTransaction',
        (end) =>
          async function (this: TransactionCoordinator, request) {
            const { transactionState, producerEpoch } = await this.describe(request.transactionalId);
            const isEmpty = transactionState === 'Empty' || transactionState === 'CompleteAbort';
            if (request.committed && isEmpty && producerEpoch <= request.producerEpoch) {
              throw new KafkaError('INVALID_TXN_STATE', 'no transaction is open');
            }
            return end.call(this, request);
          },
      ),
  },

  'a fenced producer gets another error': {
    run: runFencing,
    violation: /is not told so/,
    plant: () =>
      replace(
        TransactionCoordinator.prototype,
        'endTransaction',
        (end) =>
          function (this: TransactionCoordinator, request) {
            return end.call(this, request).catch((failure) => {
              const { error, message } = toKafkaError(failure);
              throw new KafkaError(error === 'PRODUCER_FENCED' ? 'INVALID_TXN_STATE' : error, message);
            });
          },
      ),
  },

  'the InitProducerId of a fenced producer fences its successor': {
    run: runFencing,
    violation: /nobody has fenced .* (PRODUCER_FENCED|INVALID_PRODUCER_EPOCH)/,
    plant: () =>
      replace(
        TransactionCoordinator.prototype,
        'initProducerId',
        (init) =>
          function (this: TransactionCoordinator, request) {
            return init.call(this, request).catch(async (failure) => {
              if (toKafkaError(failure).error !== 'PRODUCER_FENCED') throw failure;
              await init.call(this, { ...request, current: null }).catch(() => {});
              throw failure;
            });
          },
      ),
  },
} satisfies PlantedBugs;
