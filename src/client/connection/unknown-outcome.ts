/**
 * A metadata change that times out or loses its connection has not necessarily failed. The controller may have appended
 * it, and then commits it as soon as it has a quorum again. The errors of such requests say so, and have the
 * field `isOutcomeUnknown`.
 */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { Message } from '../../../protocol/schema/table.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';

const UNKNOWN_OUTCOME = 'the outcome is unknown, and the change may still be applied';

/** Voter changes are not listed, because their timeouts also report a definite refusal, such as a lagging voter. */
const METADATA_CHANGES: ReadonlySet<string> = new Set([
  'AlterClientQuotasRequest',
  'AlterPartitionReassignmentsRequest',
  'AlterUserScramCredentialsRequest',
  'CreateAclsRequest',
  'CreatePartitionsRequest',
  'CreateTopicsRequest',
  'DeleteAclsRequest',
  'DeleteTopicsRequest',
  'ElectLeadersRequest',
  'IncrementalAlterConfigsRequest',
  'UnregisterBrokerRequest',
  'UpdateFeaturesRequest',
]);

/** Rewords the errors of a metadata change that may still be applied. Their classes and codes stay the same. */
export function notingUnknownOutcome<T>(request: Message, body: unknown, response: Promise<T>): Promise<T> {
  if (!METADATA_CHANGES.has(request.name) || Object(body).validateOnly === true) return response;
  return response.then(
    (decoded) => {
      noteTimeouts(decoded, request.name);
      return decoded;
    },
    (failure: unknown) => {
      throw notedFailure(failure);
    },
  );
}

/** Whether a result in a response, an error or one of its causes is about a change that may still be applied. */
export function hasUnknownOutcome(failure: unknown): boolean {
  if (typeof failure !== 'object' || failure === null) return false;
  return 'isOutcomeUnknown' in failure || (failure instanceof Error && hasUnknownOutcome(failure.cause));
}

export function withUnknownOutcome<T extends object>(failure: T): T {
  return Object.assign(failure, { isOutcomeUnknown: true });
}

/** Each API nests its results differently, so this visits the whole response. */
function noteTimeouts(part: unknown, apiName: string): void {
  if (typeof part !== 'object' || part === null) return;
  for (const child of Object.values(part)) noteTimeouts(child, apiName);

  if (!('errorCode' in part) || part.errorCode !== ErrorCode.REQUEST_TIMED_OUT) return;
  const reason = Object(part).errorMessage || `${apiName} timed out`;
  Object.assign(withUnknownOutcome(part), { errorMessage: `${UNKNOWN_OUTCOME}: ${reason}` });
}

function notedFailure(failure: unknown): unknown {
  if (failure instanceof ConnectionError) {
    const { message, cause, peer, timedOutRequest, isClosedByPeer } = failure;
    const details = { cause, peer, timedOutRequest, isClosedByPeer };
    return withUnknownOutcome(new ConnectionError(`${UNKNOWN_OUTCOME}: ${message}`, details));
  }
  if (failure instanceof KafkaError && failure.error === 'NETWORK_EXCEPTION') {
    const { error, message, cause } = failure;
    return withUnknownOutcome(new KafkaError(error, `${UNKNOWN_OUTCOME}: ${message}`, { cause }));
  }
  return failure;
}
