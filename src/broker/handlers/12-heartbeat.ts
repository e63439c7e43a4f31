import { HEARTBEAT } from '../../../protocol/schema/12-heartbeat.ts';
import { handler } from './handler.ts';

export const heartbeat = handler({
  api: HEARTBEAT,
  access: { group: 'READ' },

  async handle(request, _context, broker) {
    await broker.groups.heartbeat(request);
    return {};
  },
});
