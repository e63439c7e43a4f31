/**
 * Cluster operations that complete synchronously: elections, controllers, features, throttles, and listing or
 * cancelling reassignments.
 */

import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { prepareElections } from '../../../../admin/elections.ts';
import { describeReassignments, prepareCancellation } from '../../../../admin/manual-reassignments.ts';
import { listControllers, prepareVoterAddition, prepareVoterRemoval } from '../../../../admin/nodes/controllers.ts';
import { prepareFeatureChange } from '../../../../admin/nodes/features.ts';
import { listThrottles, prepareThrottle, prepareThrottleRemoval } from '../../../../admin/replication-throttles.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { listFeatures } from '../../../../client/resources/features.ts';
import { changeRoute } from '../../change-route.ts';
import type { HttpContext } from '../../context.ts';
import * as schemas from '../../open-api/operations.ts';
import { route } from '../../route.ts';
import type { BrokerRouteOptions } from '../broker.ts';
import { addressOf, rateOf } from './operation-support.ts';

const readMoves = async (cluster: Cluster) => ({ moves: await describeReassignments(cluster) });
const readControllers = async (cluster: Cluster) => ({ controllers: await listControllers(cluster) });

const LISTS = [
  ['moves', 'listMoves', 'All reassignments in progress, regardless of who started them', schemas.moveList, readMoves],
  ['controllers', 'listControllers', 'The voters and observers', schemas.controllerList, readControllers],
  ['features', 'listFeatures', 'The supported and current feature levels', schemas.featureList, listFeatures],
  ['throttles', 'listThrottles', 'The replication throttles', schemas.throttleList, listThrottles],
] as const;

export function shortOperationRoutes(app: FastifyInstance, context: HttpContext, { broker }: BrokerRouteOptions): void {
  for (const [name, operationId, summary, schema, read] of LISTS) {
    route(app, `GET /cluster/${name}`, {
      operationId,
      summary,
      response: done(schema),
      async handle(request) {
        context.checkClusterAccess(request, 'DESCRIBE');
        return read(context.clientOf(request).cluster);
      },
    });
  }

  changeRoute(app, context, 'POST /cluster/moves/cancel', {
    operationId: 'cancelMoves',
    summary: 'Cancel reassignments and restore the original replicas',
    body: schemas.cancellation,
    response: done(schemas.cancelled),
    isOfCluster: true,
    prepare: (cluster, { body: { topics = [], partition } }) => prepareCancellation(cluster, { topics, partition }),
  });

  changeRoute(app, context, 'POST /cluster/elections', {
    operationId: 'electLeaders',
    summary: 'Elect the preferred leader (the first replica) of each partition',
    body: schemas.election,
    response: done(schemas.elected),
    isOfCluster: true,
    prepare(cluster, { body: { topic, partition, unclean = false } }) {
      if (topic === undefined && unclean) throw new KafkaError('INVALID_REQUEST', 'an unclean election needs a topic');
      const choice = { topics: topic === undefined ? [] : [topic], partition };
      return prepareElections(cluster, unclean ? 'unclean' : 'preferred', choice);
    },
  });

  changeRoute(app, context, 'PUT /cluster/controllers/:id', {
    operationId: 'changeVote',
    summary: 'Add or remove a voter',
    params: schemas.nodeParams,
    body: schemas.vote,
    response: done(schemas.voterChange),
    isOfCluster: true,
    prepare: (cluster, { params: { id }, body: { isVoter, address } }) =>
      isVoter ? prepareVoterAddition(cluster, id, { address: addressOf(address) }) : prepareVoterRemoval(cluster, id),
  });

  changeRoute(app, context, 'PATCH /cluster/features', {
    operationId: 'changeFeatures',
    summary: 'Upgrade or downgrade feature levels',
    body: schemas.featureUpdate,
    response: done(schemas.featureChanges),
    isOfCluster: true,
    prepare(cluster, { body: { direction, release: name, levels = {} } }) {
      const release = name === undefined ? undefined : broker.levelsOfRelease(name);
      return prepareFeatureChange(cluster, { direction, release, levels: new Map(Object.entries(levels)) });
    },
  });

  changeRoute(app, context, 'PUT /cluster/throttles', {
    operationId: 'setThrottle',
    summary: 'Throttle the reassignments in progress',
    body: schemas.newThrottle,
    response: done(schemas.throttleSet),
    isOfCluster: true,
    prepare: (cluster, { body }) => prepareThrottle(cluster, rateOf(body.throttle), body.topics ?? []),
  });

  changeRoute(app, context, 'POST /cluster/throttles/remove', {
    operationId: 'removeThrottles',
    summary: 'Remove the throttles of all live brokers and all topics',
    body: schemas.throttleRemoval,
    response: done(schemas.throttlesRemoved),
    isOfCluster: true,
    prepare: (cluster, { body }) => prepareThrottleRemoval(cluster, body.topics ?? []),
  });
}

function done(schema: object) {
  return { 200: { description: 'Done', ...schema } };
}
