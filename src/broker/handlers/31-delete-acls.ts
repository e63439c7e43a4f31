/** DeleteAcls (KIP-140, KIP-290). Returns the deleted ACLs for each filter. */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { DELETE_ACLS } from '../../../protocol/schema/31-delete-acls.ts';
import { deleteAcls as decide } from '../metadata/control/acl-control.ts';
import { aclFilter, checkSecurity } from './access/acl-responses.ts';
import { handler } from './handler.ts';

export const deleteAcls = handler({
  api: DELETE_ACLS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['filters'], responses: ['filterResults'] }],

  async handle({ filters }, { clientId }, broker) {
    checkSecurity(broker);
    const deleted = await broker.controller.write((state) => decide(state, filters.map(aclFilter)), clientId);
    return {
      filterResults: deleted.map((outcome) =>
        outcome instanceof KafkaError
          ? { errorCode: outcome.errorCode, errorMessage: outcome.message, matchingAcls: [] }
          : {
              errorCode: ErrorCode.NONE,
              errorMessage: null,
              matchingAcls: outcome.map((acl) => ({ ...acl, errorCode: ErrorCode.NONE, errorMessage: null })),
            },
      ),
    };
  },

  failed: ({ filters }, { errorCode, message }) => ({
    filterResults: filters.map(() => ({ errorCode, errorMessage: message, matchingAcls: [] })),
  }),
});
