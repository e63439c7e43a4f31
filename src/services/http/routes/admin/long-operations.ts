/**
 * Routes for operations that move data between brokers. With `preview`, a route only returns the plan; otherwise it
 * starts the operation in the background (ADR 0063).
 */

import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { prepareBalance } from '../../../../admin/balance.ts';
import { prepareReassignments } from '../../../../admin/manual-reassignments.ts';
import { prepareNodeRemoval } from '../../../../admin/nodes/removal.ts';
import { prepareReplacement } from '../../../../admin/nodes/replacement.ts';
import { prepareTopicChanges } from '../../../../admin/topic-changes.ts';
import { changeRoute } from '../../change-route.ts';
import type { HttpContext } from '../../context.ts';
import * as schemas from '../../open-api/operations.ts';
import { route } from '../../route.ts';
import { addressOf, configChangesOf, rateOf } from './operation-support.ts';
import { runnableFindings } from './runnable-findings.ts';

const response = {
  200: { description: 'The plan', ...schemas.operationDetails },
  202: {
    description: 'The operation has started. `GET /cluster/operation` on this broker shows its progress',
    ...schemas.operation,
  },
} as const;

export function longOperationRoutes(app: FastifyInstance, context: HttpContext): void {
  changeRoute(app, context, 'POST /cluster/balance', {
    operationId: 'balanceCluster',
    summary: 'Balance replicas, bytes, traffic and leaders across brokers and racks',
    body: schemas.balancing,
    response,
    title: () => 'Balance',
    prepare: (cluster, { body: { sampleMs, throttle } }, pins, signal) =>
      prepareBalance(cluster, { sampleMs, bytesPerSecond: rateOf(throttle), signal }, pins),
    previewed: async (plan, cluster) => ({ ...plan, findings: await runnableFindings(cluster, plan.findings) }),
  });

  changeRoute(app, context, 'POST /cluster/nodes/:id/removal', {
    operationId: 'removeNode',
    summary: 'Drain a node, remove it from the quorum and unregister it',
    description: 'The operation reports when the node can be shut down, and completes once it has stopped.',
    params: schemas.nodeParams,
    body: schemas.removal,
    response,
    title: ({ params }) => `Removal of node ${params.id}`,
    prepare: (cluster, { params, body }, pins) =>
      prepareNodeRemoval(cluster, params.id, { bytesPerSecond: rateOf(body.throttle), wait: true }, pins),
    previewed: ({ moves, brokers, steps }) => ({ moves, brokers, steps, changed: false }),
  });

  changeRoute(app, context, 'POST /cluster/nodes/:id/replacement', {
    operationId: 'replaceNode',
    summary: 'Restore the voter role and replicas of a node that lost its disk',
    description: 'The operation reports when to start the node with an empty disk.',
    params: schemas.nodeParams,
    body: schemas.replacement,
    response,
    title: ({ params }) => `Replacement of node ${params.id}`,
    prepare: (cluster, { params, body: { throttle, address } }) =>
      prepareReplacement(cluster, params.id, { bytesPerSecond: rateOf(throttle), address: addressOf(address) }),
    async previewed({ steps, findings }, cluster) {
      return { moves: [], steps, findings: await runnableFindings(cluster, findings), changed: false };
    },
  });

  changeRoute(app, context, 'POST /cluster/moves', {
    operationId: 'startMoves',
    summary: 'Reassign partitions',
    description: 'The body can be a reassignment JSON file in the format used by `kafka-reassign-partitions`.',
    body: schemas.chosenMoves,
    response,
    title: () => 'Partition reassignment',
    prepare: (cluster, { body }) => prepareReassignments(cluster, body.partitions, rateOf(body.throttle)),
  });

  changeRoute(app, context, 'PATCH /topics', {
    operationId: 'changeTopics',
    summary: 'Change the partition count, replication factor and configs of multiple topics',
    description:
      '`min.insync.replicas` follows `replicationFactor`, unless set in `configs`. Without `replicationFactor` the ' +
      'change completes synchronously with status 200, and needs no cluster permission.',
    body: schemas.topicChangeRequest,
    response,
    title: ({ body }) => (body.replicationFactor === undefined ? undefined : `Change of ${body.topics.join(', ')}`),
    prepare(cluster, { body }) {
      const configs = Object.fromEntries(configChangesOf(body.configs ?? {}).map(({ name, value }) => [name, value]));
      if ((body.replicationFactor ?? body.partitions ?? Object.keys(configs)[0]) === undefined) {
        throw new KafkaError('INVALID_REQUEST', 'nothing to change: specify partitions, replicationFactor or configs');
      }
      const request = { ...body, configs, bytesPerSecond: rateOf(body.throttle) };
      return prepareTopicChanges(cluster, request, context.systemTopics);
    },
  });

  currentOperationRoutes(app, context);
}

function currentOperationRoutes(app: FastifyInstance, context: HttpContext): void {
  const operationResponses = {
    200: {
      description: 'Null if no operation has run since this broker started, and none was interrupted',
      ...schemas.lastOperation,
    },
  } as const;

  route(app, 'GET /cluster/operation', {
    operationId: 'describeOperation',
    summary: 'The current or most recent operation on this broker',
    response: operationResponses,
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      return { operation: context.operations.last };
    },
  });

  route(app, 'DELETE /cluster/operation', {
    operationId: 'stopOperation',
    summary: 'Stop the operation running on this broker, or dismiss an interrupted one',
    description:
      'The state is `stopping` until its reassignments are cancelled and its throttles removed. Completed reassignments are kept.',
    response: operationResponses,
    async handle(request) {
      context.checkClusterAccess(request, 'ALTER');
      await context.operations.dismiss(context.clientOf(request).cluster);
      void context.operations.stop('stopped by a user');
      return { operation: context.operations.last };
    },
  });
}
