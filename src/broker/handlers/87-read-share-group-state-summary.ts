/** ReadShareGroupStateSummary (KIP-932, KIP-1226): a group coordinator queries a share group's progress. */
import { READ_SHARE_GROUP_STATE_SUMMARY } from '../../../protocol/schema/87-read-share-group-state-summary.ts';
import { handler } from './handler.ts';
import { respondWithShareStates, SHARE_STATE_API } from './shared/share-state-responses.ts';

export const readShareGroupStateSummary = handler({
  api: READ_SHARE_GROUP_STATE_SUMMARY,
  ...SHARE_STATE_API,
  handle: (request, _context, { shareStates }) =>
    respondWithShareStates(request, (key) => shareStates.readSummary(key)),
});
