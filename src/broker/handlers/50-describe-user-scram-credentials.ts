/**
 * DescribeUserScramCredentials (KIP-554): returns each user's SCRAM mechanisms and iteration counts. The stored
 * credentials themselves are never returned.
 */
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_USER_SCRAM_CREDENTIALS } from '../../../protocol/schema/50-describe-user-scram-credentials.ts';
import { describeScramUsers } from '../metadata/image/scram-credentials.ts';
import { handler } from './handler.ts';

export const describeUserScramCredentials = handler({
  api: DESCRIBE_USER_SCRAM_CREDENTIALS,
  access: { cluster: 'DESCRIBE' },
  pieces: [{ entries: ['users'], responses: ['results'] }],

  handle({ users }, _context, broker) {
    const names = (users ?? []).map(({ name }) => name);
    return {
      errorCode: ErrorCode.NONE,
      results: describeScramUsers(broker.image().scramCredentials, names).map(({ user, error, credentials }) => ({
        user,
        errorCode: error?.errorCode ?? ErrorCode.NONE,
        errorMessage: error?.message ?? '',
        credentialInfos: credentials.map(({ mechanism, iterations }) => ({ mechanism, iterations })),
      })),
    };
  },

  failed: ({ users }, { errorCode, message: errorMessage }) => ({
    errorCode,
    errorMessage,
    results: (users ?? []).map(() => ({ errorCode, errorMessage })),
  }),
});
