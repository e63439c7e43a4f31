/** WriteShareGroupState (KIP-932, KIP-1226): a partition leader persists the delivery state of records. */
import { WRITE_SHARE_GROUP_STATE } from '../../../protocol/schema/85-write-share-group-state.ts';
import { handler } from './handler.ts';
import { respondWithShareStates, SHARE_STATE_API } from './shared/share-state-responses.ts';

export const writeShareGroupState = handler({
  api: WRITE_SHARE_GROUP_STATE,
  ...SHARE_STATE_API,
  handle: (request, _context, { shareStates }) =>
    respondWithShareStates(request, (key, write) => shareStates.write(key, write)),
});
