/** InitializeShareGroupState (KIP-932): a group coordinator sets a share group's start offsets. */
import { INITIALIZE_SHARE_GROUP_STATE } from '../../../protocol/schema/83-initialize-share-group-state.ts';
import { handler } from './handler.ts';
import { respondWithShareStates, SHARE_STATE_API } from './shared/share-state-responses.ts';

export const initializeShareGroupState = handler({
  api: INITIALIZE_SHARE_GROUP_STATE,
  ...SHARE_STATE_API,
  handle: (request, _context, { shareStates }) =>
    respondWithShareStates(request, (key, { stateEpoch, startOffset }) =>
      shareStates.initialize(key, stateEpoch, startOffset),
    ),
});
