/** OffsetDelete (KIP-496). */

import { OFFSET_DELETE } from '../../../protocol/schema/47-offset-delete.ts';
import { handler } from './handler.ts';
import { respondForPartitions } from './shared/known-partitions.ts';

export const offsetDelete = handler({
  api: OFFSET_DELETE,
  access: { group: 'DELETE' },
  fencesMirrorCoordinator: true,
  isAdministrative: true,
  pieces: [{ entries: ['topics', 'partitions'], responses: ['topics', 'partitions'] }],

  async handle({ groupId, topics }, context, broker) {
    const responses = await respondForPartitions(topics, false, context, broker, (known) =>
      broker.groups.deleteOffsets(
        groupId,
        known.map(({ topic, requested }) => ({ topic, partition: requested.partitionIndex })),
      ),
    );
    return { topics: responses.map(({ name, partitions }) => ({ name, partitions })) };
  },
});
