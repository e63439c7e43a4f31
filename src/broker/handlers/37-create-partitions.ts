/** CreatePartitions (KIP-195). The new partitions are ready for use by the time the response is sent. */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { CREATE_PARTITIONS } from '../../../protocol/schema/37-create-partitions.ts';
import { mirrorConflict } from '../metadata/control/mirror-control.ts';
import { createPartitions as decide } from '../metadata/control/topic-control.ts';
import { mayDoToTopic } from './access/access.ts';
import { handler } from './handler.ts';
import { errorResult } from './shared/error-result.ts';

/**
 * The first version in which a request that exceeds `controller_mutation_rate` is rejected. Earlier versions are only
 * throttled.
 */
const FIRST_STRICT_VERSION = 3;

export const createPartitions = handler({
  api: CREATE_PARTITIONS,
  access: 'byHandler',
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['topics'], responses: ['results'] }],

  async handle({ topics, validateOnly }, context, broker) {
    const mayAlter = (name: string): boolean => mayDoToTopic(broker, context, AclOperation.ALTER, name);
    const times = new Map<string, number>();
    for (const { name } of topics) times.set(name, (times.get(name) ?? 0) + 1);
    const allowed = topics.filter(({ name }) => times.get(name) === 1 && mayAlter(name));

    const conflicts = allowed.map(({ name }) => ({
      name,
      error: mirrorConflict(broker.image(), context.brokerClaim, name, 'the partition count'),
    }));
    const accepted = allowed.filter((_, at) => conflicts[at]!.error === null);

    const admit = (partitions: number) => context.quota?.mutate(partitions, context.apiVersion >= FIRST_STRICT_VERSION);
    const results = await broker.controller.write(
      (state, ports) => decide(state, ports, { topics: accepted, validateOnly }, admit),
      context.clientId,
    );

    const duplicated = [...times].filter(([, count]) => count > 1);
    const duplicate = new KafkaError('INVALID_REQUEST', 'the request lists this topic more than once; list it once');
    return {
      results: [
        ...duplicated.map(([name]) => ({ name, ...errorResult(duplicate) })),
        ...[...times.keys()]
          .filter((name) => times.get(name) === 1 && !mayAlter(name))
          .map((name) => ({ name, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: null })),
        ...[...conflicts.filter(({ error }) => error !== null), ...results].map(({ name, error }) => ({
          name,
          ...errorResult(error),
        })),
      ],
    };
  },

  failed: ({ topics }, { errorCode, message }) => ({
    results: topics.map(({ name }) => ({ name, errorCode, errorMessage: message })),
  }),
});
