import { int32, string } from '../../schema/table.ts';
import { samsaApi } from './define.ts';

/** Gives up what the receiving broker reports as lost in one partition, or in `NO_PARTITION` (ADR 0043). */
export const ACCEPT_LOSS = samsaApi({
  name: 'AcceptLoss',
  versions: '0',
  request: {
    topic: string('0+', { entityType: 'topicName' }),
    partition: int32('0+'),
  },
  response: {},
});
