/** Lets tests in other processes control the broker. Only `samsa start --test` serves these routes. */
import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { documented, objectOf, requestBody } from '../open-api/schemas.ts';
import type { InjectedFault, TestControls } from '../test-controls.ts';

const faultSchema = objectOf({
  id: { type: 'integer' },
  fired: { type: 'integer', description: 'How many times the fault fired' },
  fault: { type: 'object', description: 'The fault as submitted' },
});
const params = { type: 'object', properties: { id: { type: 'integer' } }, required: ['id'] } as const;
const done = { description: 'The operation completed', type: 'null' } as const;

export function testRoutes(app: FastifyInstance, tests: TestControls): void {
  const injected = new Map<number, { readonly fault: object; readonly active: InjectedFault }>();
  let lastId = 0;

  const shown = (id: number) => {
    const { fault, active } = faultOf(id);
    return { id, fired: active.fired, fault };
  };
  const faultOf = (id: number) => {
    const found = injected.get(id);
    if (found !== undefined) return found;
    throw new KafkaError('RESOURCE_NOT_FOUND', `there is no fault ${id}; a reset removes all faults`);
  };

  app.post(
    '/test/reset',
    documented({
      operationId: 'reset',
      summary: 'Reset the broker to its initial state',
      response: { 204: done },
    }),
    async (_request, reply) => {
      await tests.reset();
      injected.clear();
      reply.status(204);
    },
  );
  app.post<{ Body: { readonly advanceMs: number } }>(
    '/test/clock',
    documented({
      operationId: 'advanceClock',
      summary: 'Advance the broker’s clock',
      description: 'Timers that become due fire before the response is sent: retention, session timeouts, delays.',
      body: requestBody(['advanceMs'], [{ advanceMs: 3_600_000 }], { advanceMs: { type: 'integer', minimum: 0 } }),
      response: {
        200: {
          description: 'The broker’s time now, in milliseconds since the epoch',
          type: 'object',
          properties: { now: { type: 'integer' } },
          required: ['now'],
        },
      },
    }),
    async (request) => {
      await tests.clock.advance(request.body.advanceMs);
      return { now: tests.clock.now() };
    },
  );
  app.post<{ Body: Readonly<Record<string, unknown>> }>(
    '/test/faults',
    documented({
      operationId: 'injectFault',
      summary: 'Inject a fault',
      description: 'The fields of `broker.faults.inject` (docs/testing.md).',
      body: { type: 'object', examples: [{ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', count: 1 }] },
      response: { 201: { description: 'The fault is active', ...faultSchema } },
    }),
    async (request, reply) => {
      const id = lastId + 1;
      injected.set(id, { fault: request.body, active: inject(tests, request.body) });
      lastId = id;
      reply.status(201).header('location', `/test/faults/${id}`);
      return shown(id);
    },
  );
  app.delete(
    '/test/faults',
    documented({ operationId: 'clearFaults', summary: 'Remove all faults', response: { 204: done } }),
    async (_request, reply) => {
      tests.clearFaults();
      injected.clear();
      reply.status(204);
    },
  );
  app.get<{ Params: { id: number } }>(
    '/test/faults/:id',
    documented({
      operationId: 'describeFault',
      summary: 'How many times a fault fired',
      params,
      response: { 200: { description: 'The fault', ...faultSchema } },
    }),
    async (request) => shown(request.params.id),
  );
  app.delete<{ Params: { id: number } }>(
    '/test/faults/:id',
    documented({
      operationId: 'removeFault',
      summary: 'Remove a fault and release whatever it is blocking',
      params,
      response: { 204: done },
    }),
    async (request, reply) => {
      faultOf(request.params.id).active.remove();
      injected.delete(request.params.id);
      reply.status(204);
    },
  );
}

function inject(tests: TestControls, fault: object): InjectedFault {
  try {
    return tests.inject(fault);
  } catch (cause) {
    if (cause instanceof TypeError) throw new KafkaError('INVALID_REQUEST', cause.message, { cause });
    throw cause;
  }
}
