/** AlterUserScramCredentials (KIP-554). */

import { ALTER_USER_SCRAM_CREDENTIALS } from '../../../protocol/schema/51-alter-user-scram-credentials.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { alterScramCredentials as decide } from '../metadata/control/scram-control.ts';
import { handler } from './handler.ts';
import { errorResult } from './shared/error-result.ts';

export const alterUserScramCredentials = handler({
  api: ALTER_USER_SCRAM_CREDENTIALS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',
  pieces: [
    { entries: ['deletions'], responses: ['results'] },
    { entries: ['upsertions'], responses: ['results'] },
  ],

  async handle(request, _context, broker) {
    const altered = await broker.controller.write((state) => decide(state, request));
    return {
      results: altered.map(({ user, error }) => ({ user, ...errorResult(error) })),
    };
  },

  failed({ deletions, upsertions }, { errorCode, message }) {
    const users = new Map([...deletions, ...upsertions].map(({ name }) => [textKey(name), name]));
    return { results: Array.from(users.values(), (user) => ({ user, errorCode, errorMessage: message })) };
  },
});
