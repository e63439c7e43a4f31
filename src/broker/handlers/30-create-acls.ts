/** CreateAcls (KIP-140, KIP-290). */
import { ErrorCode } from '../../../protocol/errors.ts';
import { CREATE_ACLS } from '../../../protocol/schema/30-create-acls.ts';
import { createAcls as decide } from '../metadata/control/acl-control.ts';
import { checkSecurity } from './access/acl-responses.ts';
import { handler } from './handler.ts';

export const createAcls = handler({
  api: CREATE_ACLS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['creations'], responses: ['results'] }],

  async handle({ creations }, { clientId }, broker) {
    checkSecurity(broker);
    const acls = creations.map(({ resourcePatternType, ...acl }) => ({ ...acl, patternType: resourcePatternType }));
    const created = await broker.controller.write((state, { random }) => decide(state, random, acls), clientId);
    return {
      results: created.map((error) => ({
        errorCode: error?.errorCode ?? ErrorCode.NONE,
        errorMessage: error?.message ?? '',
      })),
    };
  },

  failed: ({ creations }, { errorCode, message }) => ({
    results: creations.map(() => ({ errorCode, errorMessage: message })),
  }),
});
