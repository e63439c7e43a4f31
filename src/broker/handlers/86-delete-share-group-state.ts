/** DeleteShareGroupState (KIP-932): a group coordinator deletes a share group's state for the given partitions. */
import { DELETE_SHARE_GROUP_STATE } from '../../../protocol/schema/86-delete-share-group-state.ts';
import { handler } from './handler.ts';
import { respondWithShareStates, SHARE_STATE_API } from './shared/share-state-responses.ts';

export const deleteShareGroupState = handler({
  api: DELETE_SHARE_GROUP_STATE,
  ...SHARE_STATE_API,
  handle: (request, _context, { shareStates }) => respondWithShareStates(request, (key) => shareStates.delete(key)),
});
