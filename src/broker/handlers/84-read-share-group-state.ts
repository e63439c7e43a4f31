/** ReadShareGroupState (KIP-932): a partition leader loads a share group's state and fences earlier leaders. */
import { READ_SHARE_GROUP_STATE } from '../../../protocol/schema/84-read-share-group-state.ts';
import { handler } from './handler.ts';
import { respondWithShareStates, SHARE_STATE_API } from './shared/share-state-responses.ts';

export const readShareGroupState = handler({
  api: READ_SHARE_GROUP_STATE,
  ...SHARE_STATE_API,
  handle: (request, _context, { shareStates }) =>
    respondWithShareStates(request, (key, { leaderEpoch, awaitedEpoch }) =>
      shareStates.read(key, leaderEpoch, awaitedEpoch),
    ),
});
