import { TAGS } from '../samsa/tags.ts';
import { asksCoverage, coverage } from './structs.ts';
import { api, array, bool, int16, int32, int64, string } from './table.ts';

export const LIST_TRANSACTIONS = api({
  name: 'ListTransactions',
  versions: '0-2',
  flexible: '0+',
  apiKey: 66,
  listeners: ['broker'],
  request: {
    stateFilters: array('0+', 'string'),
    producerIdFilters: array('0+', 'int64', { entityType: 'producerId' }),
    durationFilter: int64('1+', { default: -1 }),
    transactionalIdPattern: string('2+', { nullable: '2+', default: null }),
    asksCoverage: asksCoverage('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    unknownStateFilters: array('0+', 'string'),
    transactionStates: array('0+', {
      transactionalId: string('0+', { entityType: 'transactionalId' }),
      producerId: int64('0+', { entityType: 'producerId' }),
      transactionState: string('0+'),
    }),
    coverage: coverage('0+'),
    /** A Samsa extension that comes with `coverage`. True if ACLs are known to have hidden nothing from the listing. */
    isUnfiltered: bool('0+', { tagged: '0+', tag: TAGS.isUnfiltered, default: false, ignorable: true }),
  },
});
