/** Reports what happened to each record of a produce request: written, rejected or unknown. */
import type { FastifyReply } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { ProduceOutcome } from '../../../client/produce/delivery.ts';
import { isRejection } from '../../../client/produce/rejections.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import type { written } from '../open-api/schemas.ts';
import { ProblemError, problemOf } from '../problem.ts';

type JsonOutcome = FromSchema<typeof written>;

export interface JsonResponse {
  readonly status: number;
  readonly text: string;
}

/** Sends the response, or throws it if it is an error. */
export function send(reply: FastifyReply, response: JsonResponse | Error): FastifyReply {
  if (response instanceof Error) throw response;
  return reply.status(response.status).type('application/json; charset=utf-8').send(response.text);
}

export function toJsonOutcome(result: ProduceOutcome): JsonOutcome {
  const { partition, offset, timestamp, id, error, mayBeWritten } = result;
  if (id !== undefined) return { partition, outcome: 'written', scheduleId: id };
  if (error === null) return { partition, outcome: 'written', offset, timestamp };

  const outcome = mayBeWritten ? 'unknown' : 'rejected';
  return { partition, outcome, error: error.error, errorCode: error.errorCode, detail: detailOf(error, result) };
}

/** The message of a record's error, which says so if the record may have been written anyway. */
export function detailOf({ message }: KafkaError, { mayBeWritten }: ProduceOutcome): string {
  return mayBeWritten ? `${message.replace(/\.$/, '')}; the record may have been written` : message;
}

/**
 * Builds the response of `POST /produce`. It is an error if no record is known to be written, and a client error only
 * if all of them are known not to be.
 */
export function responseOf(results: readonly ProduceOutcome[]): JsonResponse | Error {
  const offsets = withQueuedAsUnknown(results).map(toJsonOutcome);
  const numWritten = results.filter(({ error }) => error === null).length;
  if (numWritten > 0) {
    return { status: numWritten === results.length ? 200 : 207, text: JSON.stringify({ offsets }) };
  }

  const reported = results.find(({ mayBeWritten }) => mayBeWritten) ?? results[0]!;
  const error = reported.error!;
  const problem = problemOf(new KafkaError(error.error, detailOf(error, reported)));
  const status = reported.mayBeWritten && problem.status < 500 ? 503 : problem.status;
  return new ProblemError({ ...problem, status, offsets }, { cause: error });
}

/** Records that wait behind an unknown batch are not rejected, because a retry with the same key sends them too. */
function withQueuedAsUnknown(results: readonly ProduceOutcome[]): ProduceOutcome[] {
  const unsettled = new Set(results.filter(({ mayBeWritten }) => mayBeWritten).map(({ partition }) => partition));
  return results.map((result) => {
    const isQueued = result.error !== null && unsettled.has(result.partition) && !isRejection(result.error.error);
    return isQueued ? { ...result, mayBeWritten: true } : result;
  });
}
