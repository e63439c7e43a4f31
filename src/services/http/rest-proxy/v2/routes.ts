/** The REST Proxy v2 API: producing, metadata and consumer instances, in the binary and JSON formats. */

import type { FastifyInstance } from 'fastify';
import { systemRandom } from '../../../../common/platform/random.ts';
import { bodyText, InvalidJsonRequest, parseInSlices } from '../../../records/json/request-json.ts';
import type { HttpContext } from '../../context.ts';
import { jsonParser, slicesOf } from '../../server/json-bodies.ts';
import { RestError, respondToFailures } from '../rest-error.ts';
import { ConsumerInstances } from './consumer-instances.ts';
import { consumerRoutes } from './consumers.ts';
import { isRecordData, V2_TYPE } from './formats.ts';
import { RestCode, restError } from './rest-error.ts';
import { topicRoutes } from './topics.ts';

export async function restV2Routes(app: FastifyInstance, context: HttpContext): Promise<void> {
  const instances = new ConsumerInstances(
    { clock: context.clock, random: systemRandom },
    context.config.httpStreamHeartbeatMs,
  );

  // Close the instances as soon as shutdown starts, so that requests blocked on them complete. The `onClose` hook waits
  // for this.
  let closed: Promise<void> | undefined;
  const closeAll = (): Promise<void> => {
    closed ??= instances.closeAll();
    return closed;
  };
  context.stopping.addEventListener('abort', () => void closeAll(), { once: true });
  app.addHook('onClose', closeAll);
  context.onReset(() => instances.abandonAll());

  await app.register(async (v2) => {
    v2.addContentTypeParser('application/json', { parseAs: 'buffer' }, jsonParser(context.timeBudget, isRecordData));
    v2.addContentTypeParser<Buffer>(/^application\/vnd\.kafka/, { parseAs: 'buffer' }, (request, bytes, done) => {
      if (bytes.length === 0) return done(null, undefined);
      const parse = async () => parseInSlices(bodyText(bytes), isRecordData, slicesOf(request, context.timeBudget));
      parse().then(
        (body) => done(null, body),
        (cause: unknown) => {
          const why = cause instanceof InvalidJsonRequest ? cause.message : 'the body is not JSON';
          done(new RestError(RestCode.UNPROCESSABLE, why, { cause }));
        },
      );
    });

    respondToFailures(v2, context.logger, restError, V2_TYPE);
    v2.addHook('onSend', async (_request, reply, payload) => {
      if (reply.getHeader('content-type')?.toString().startsWith('application/json')) reply.type(V2_TYPE);
      return payload;
    });

    topicRoutes(v2, context);
    consumerRoutes(v2, context, instances);
  });
}
