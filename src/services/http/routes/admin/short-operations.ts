/**
 * Cluster operations that complete synchronously: elections, controllers, features, throttles, and listing or
 * cancelling reassignments.
 */
import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { checkedPlan, previewOrRun } from '../../confirmation.ts';
import type { HttpContext } from '../../context.ts';
import * as schemas from '../../open-api/operations.ts';
import { failures } from '../../open-api/schemas.ts';
import type { BrokerRouteOptions } from '../broker.ts';
import { addressOf, adminAccess, rateOf } from './operation-support.ts';

type Access = ReturnType<typeof adminAccess>;
type Body<Name extends keyof typeof schemas> = { Body: FromSchema<(typeof schemas)[Name]> };
type HandlerResponse<Name extends keyof typeof schemas> = Promise<FromSchema<(typeof schemas)[Name]>>;

export function shortOperationRoutes(app: FastifyInstance, context: HttpContext, options: BrokerRouteOptions): void {
  const access = adminAccess(context);
  moveRoutes(app, access);
  electionRoutes(app, access);
  controllerRoutes(app, access);
  featureRoutes(app, access, options);
  throttleRoutes(app, access);
}

function described(operationId: string, summary: string, response: object, request: object = {}) {
  return {
    schema: { operationId, summary, ...request, response: { 200: { description: 'Done', ...response }, ...failures } },
  };
}

function moveRoutes(app: FastifyInstance, access: Access): void {
  app.get(
    '/cluster/moves',
    described('listMoves', 'All reassignments in progress, regardless of who started them', schemas.moveList),
    async (request): HandlerResponse<'moveList'> => {
      const { admin, cluster } = await access(request, true);
      return { moves: await admin.describeReassignments(cluster) };
    },
  );
  app.post<Body<'cancellation'>>(
    '/cluster/moves/cancel',
    described('cancelMoves', 'Cancel reassignments and restore the original replicas', schemas.cancelled, {
      body: schemas.cancellation,
    }),
    async (request): HandlerResponse<'cancelled'> => {
      const { preview, topics = [], partition } = request.body;
      const { admin, cluster } = await access(request, preview);
      const run = (dryRun: boolean) => admin.cancelManualReassignments(cluster, { topics, partition }, dryRun);
      return { ...(await previewOrRun(request.body, run, admin.planOfCancellation)), changed: !preview };
    },
  );
}

function electionRoutes(app: FastifyInstance, access: Access): void {
  app.post<Body<'election'>>(
    '/cluster/elections',
    described('electLeaders', 'Elect the preferred leader (the first replica) of each partition', schemas.elected, {
      body: schemas.election,
    }),
    async (request): HandlerResponse<'elected'> => {
      const { preview, topic, partition, unclean = false } = request.body;
      if (topic === undefined && unclean) throw new KafkaError('INVALID_REQUEST', 'an unclean election needs a topic');
      const { admin, cluster } = await access(request, preview);
      const kind = unclean ? 'unclean' : 'preferred';
      const planned = await admin.planElections(cluster, kind, {
        topics: topic === undefined ? [] : [topic],
        partition,
      });
      const { plan } = await checkedPlan(request.body, () => ({ plan: admin.planOfElections(kind, planned) }));
      if (preview) return { partitions: planned, plan, changed: false };
      return { partitions: await admin.holdElections(cluster, kind, planned), changed: true };
    },
  );
}

function controllerRoutes(app: FastifyInstance, access: Access): void {
  app.get(
    '/cluster/controllers',
    described('listControllers', 'The controllers, both voters and observers', schemas.controllerList),
    async (request): HandlerResponse<'controllerList'> => {
      const { admin, cluster } = await access(request, true);
      return { controllers: await admin.listControllers(cluster) };
    },
  );
  app.put<Body<'vote'> & { Params: FromSchema<typeof schemas.nodeParams> }>(
    '/cluster/controllers/:id',
    described('changeVote', 'Add or remove a voter', schemas.voterChange, {
      params: schemas.nodeParams,
      body: schemas.vote,
    }),
    async (request): HandlerResponse<'voterChange'> => {
      const { id } = request.params;
      const { preview, isVoter, address } = request.body;
      const { admin, cluster } = await access(request, preview);
      const run = (dryRun: boolean) =>
        isVoter
          ? admin.addController(cluster, id, { address: addressOf(address), dryRun })
          : admin.removeController(cluster, id, dryRun);
      const { from, to, isNeeded, plan } = await previewOrRun(request.body, run, admin.planOfVoters);
      return { from, to, plan, changed: isNeeded && !preview };
    },
  );
}

function featureRoutes(app: FastifyInstance, access: Access, { broker }: BrokerRouteOptions): void {
  app.get(
    '/cluster/features',
    described('listFeatures', 'The supported and current feature levels', schemas.featureList),
    async (request): HandlerResponse<'featureList'> => {
      const { admin, cluster } = await access(request, true);
      return admin.listFeatures(cluster);
    },
  );
  app.patch<Body<'featureUpdate'>>(
    '/cluster/features',
    described('changeFeatures', 'Upgrade or downgrade feature levels', schemas.featureChanges, {
      body: schemas.featureUpdate,
    }),
    async (request): HandlerResponse<'featureChanges'> => {
      const { preview, direction, release, levels = {} } = request.body;
      const { admin, cluster } = await access(request, preview);
      const wanted = {
        direction,
        release: release === undefined ? undefined : broker.levelsOfRelease(release),
        levels: new Map(Object.entries(levels)),
      };
      const run = async (dryRun: boolean) => ({ features: await admin.changeFeatures(cluster, { ...wanted, dryRun }) });
      const result = await previewOrRun(request.body, run, ({ features }) => admin.planOfFeatures(features));
      return { ...result, changed: !preview && result.features.length > 0 };
    },
  );
}

function throttleRoutes(app: FastifyInstance, access: Access): void {
  app.get(
    '/cluster/throttles',
    described('listThrottles', 'The replication throttles', schemas.throttleList),
    async (request): HandlerResponse<'throttleList'> => {
      const { admin, cluster } = await access(request, true);
      return admin.listThrottles(cluster);
    },
  );

  app.put<Body<'newThrottle'>>(
    '/cluster/throttles',
    described('setThrottle', 'Throttle the reassignments in progress', schemas.throttleSet, {
      body: schemas.newThrottle,
    }),
    async (request): HandlerResponse<'throttleSet'> => {
      const { preview, throttle, topics = [] } = request.body;
      const { admin, cluster } = await access(request, preview);
      const run = (dryRun: boolean) => admin.setThrottle(cluster, { bytesPerSecond: rateOf(throttle), topics, dryRun });
      return { ...(await previewOrRun(request.body, run, admin.planOfThrottle)), changed: !preview };
    },
  );

  app.post<Body<'throttleRemoval'>>(
    '/cluster/throttles/remove',
    described('removeThrottles', 'Remove the throttles of all live brokers and all topics', schemas.throttlesRemoved, {
      body: schemas.throttleRemoval,
    }),
    async (request): HandlerResponse<'throttlesRemoved'> => {
      const { preview, topics = [] } = request.body;
      const { admin, cluster } = await access(request, preview);
      const run = (dryRun: boolean) => admin.removeThrottles(cluster, { topics, dryRun });
      return { ...(await previewOrRun(request.body, run, admin.planOfThrottleRemoval)), changed: !preview };
    },
  );
}
