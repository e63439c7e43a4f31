/**
 * Routes for operations that move data between brokers. With `preview`, a route only returns the plan; otherwise it
 * starts the operation in the background (ADR 0063).
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { Finding } from '../../../../../protocol/samsa/broker-reports.ts';
import type { Plan } from '../../../../admin/plans/plan.ts';
import { unitOf, withoutUnit } from '../../../../common/config/units.ts';
import { adviceLine } from '../../../../common/text/advice.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { checkedPlan, planIfAsked } from '../../confirmation.ts';
import type { HttpContext } from '../../context.ts';
import {
  balancing,
  chosenMoves,
  lastOperation,
  nodeParams,
  operation,
  operationDetails,
  removal,
  replacement,
  topicChangeRequest,
} from '../../open-api/operations.ts';
import { documented } from '../../open-api/schemas.ts';
import type { Operation, Work } from '../../operation-runner.ts';
import { abortSignalOf } from '../../server/lifecycle.ts';
import { addressOf, adminAccess, rateOf } from './operation-support.ts';
import { runnableFindings } from './runnable-findings.ts';

type HandlerResponse = Promise<FromSchema<typeof operationDetails> | Operation>;
type NodeRoute<Body> = { Params: FromSchema<typeof nodeParams>; Body: FromSchema<Body> };

const response = {
  200: { description: 'The plan', ...operationDetails },
  202: {
    description: 'The operation has started. `GET /cluster/operation` on this broker shows its progress',
    ...operation,
  },
} as const;

export function longOperationRoutes(app: FastifyInstance, context: HttpContext): void {
  balanceRoute(app, context);
  removeNodeRoute(app, context);
  replaceNodeRoute(app, context);
  reassignPartitionsRoute(app, context);
  changeTopicsRoute(app, context);
  currentOperationRoutes(app, context);
}

function balanceRoute(app: FastifyInstance, context: HttpContext): void {
  const access = adminAccess(context);

  app.post<{ Body: FromSchema<typeof balancing> }>(
    '/cluster/balance',
    documented({
      operationId: 'balanceCluster',
      summary: 'Balance replicas, bytes, traffic and leaders across brokers and racks',
      body: balancing,
      response,
    }),
    async (request, reply): HandlerResponse => {
      const { preview, sampleMs, throttle } = request.body;
      const { admin, cluster } = await access(request, preview);
      const settings = { sampleMs, bytesPerSecond: rateOf(throttle) };
      const planned = await planIfAsked(request.body, async (pins) => {
        if (pins.size === 0) {
          const signal = abortSignalOf(reply.raw, context.stopping);
          const balance = await admin.previewBalance(cluster, { ...settings, signal });
          return { ...balance, plan: admin.planOfBalance(balance) };
        }
        const layout = await admin.readLayout(cluster);
        const balance = { layout, moves: admin.pinnedMoves(layout, pins, 'replicas'), findings: [] };
        return { ...balance, plan: admin.planOfBalance(balance) };
      });
      if (!preview || planned === undefined) {
        const work: Work = (own, run) => admin.balanceCluster(own, { ...run, ...settings, confirmed: planned });
        return startOperation(context, request, reply, 'Balance', work);
      }

      const { layout, moves } = planned;
      const findings = await runnableFindings(cluster, planned.findings);
      const plan = withFindings(await admin.withCleanup(cluster, planned.plan), findings);
      return { moves, brokers: admin.sharesOf(layout, moves), findings, plan, changed: false };
    },
  );
}

function removeNodeRoute(app: FastifyInstance, context: HttpContext): void {
  const access = adminAccess(context);

  app.post<NodeRoute<typeof removal>>(
    '/cluster/nodes/:id/removal',
    documented({
      operationId: 'removeNode',
      summary: 'Drain a node, remove it from the quorum and unregister it',
      description: 'The operation reports when the node can be shut down, and completes once it has stopped.',
      params: nodeParams,
      body: removal,
      response,
    }),
    async (request, reply): HandlerResponse => {
      const { id } = request.params;
      const { preview, throttle } = request.body;
      const { admin, cluster } = await access(request, preview);
      const settings = { bytesPerSecond: rateOf(throttle), wait: true };
      const current = await admin.planNodeRemoval(cluster, id);
      const { moves, steps, plan } = await checkedPlan(request.body, (pins) => admin.planOfRemoval(id, current, pins));
      if (!preview) {
        const confirmed = request.body.plan === undefined ? undefined : { ...current, moves };
        const work: Work = (own, run) => admin.removeNode(own, id, { ...run, ...settings, confirmed });
        return startOperation(context, request, reply, `Removal of node ${id}`, work);
      }

      const brokers = admin.sharesOf(current.layout, moves);
      return { moves, brokers, steps, plan: await admin.withCleanup(cluster, plan), changed: false };
    },
  );
}

function replaceNodeRoute(app: FastifyInstance, context: HttpContext): void {
  const access = adminAccess(context);

  app.post<NodeRoute<typeof replacement>>(
    '/cluster/nodes/:id/replacement',
    documented({
      operationId: 'replaceNode',
      summary: 'Restore the voter role and replicas of a node that lost its disk',
      description: 'The operation reports when to start the node with an empty disk.',
      params: nodeParams,
      body: replacement,
      response,
    }),
    async (request, reply): HandlerResponse => {
      const { id } = request.params;
      const { preview, throttle, address } = request.body;
      const { admin, cluster } = await access(request, preview);
      const settings = { bytesPerSecond: rateOf(throttle), address: addressOf(address) };
      const current = await admin.planReplacement(cluster, id);
      const planned = await checkedPlan(request.body, () => ({ plan: admin.planOfReplacement(id, current) }));
      if (!preview) {
        const work: Work = (own, run) => admin.replaceNode(own, id, { ...run, ...settings });
        return startOperation(context, request, reply, `Replacement of node ${id}`, work);
      }

      const findings = await runnableFindings(cluster, current.findings);
      const plan = withFindings(await admin.withCleanup(cluster, planned.plan), findings);
      return { moves: [], steps: planned.plan.steps, findings, plan, changed: false };
    },
  );
}

function reassignPartitionsRoute(app: FastifyInstance, context: HttpContext): void {
  const access = adminAccess(context);

  app.post<{ Body: FromSchema<typeof chosenMoves> }>(
    '/cluster/moves',
    documented({
      operationId: 'startMoves',
      summary: 'Reassign partitions',
      description: 'The body can be a reassignment JSON file in the format used by `kafka-reassign-partitions`.',
      body: chosenMoves,
      response,
    }),
    async (request, reply): HandlerResponse => {
      const { preview, partitions, throttle } = request.body;
      const { admin, cluster } = await access(request, preview);
      const bytesPerSecond = rateOf(throttle);
      const planned = await admin.planManualReassignments(cluster, partitions);
      const { plan } = await checkedPlan(request.body, () => ({ plan: admin.planOfReassignments(planned) }));
      if (preview) return { ...planned, plan: await admin.withCleanup(cluster, plan), changed: false };

      const work: Work = (own, run) => admin.runManualReassignments(own, partitions, { ...run, bytesPerSecond });
      return startOperation(context, request, reply, 'Partition reassignment', work);
    },
  );
}

function changeTopicsRoute(app: FastifyInstance, context: HttpContext): void {
  const access = adminAccess(context);

  app.patch<{ Body: FromSchema<typeof topicChangeRequest> }>(
    '/topics',
    documented({
      operationId: 'changeTopics',
      summary: 'Change the partition count, replication factor and configs of multiple topics',
      description:
        '`min.insync.replicas` follows `replicationFactor`, unless set in `configs`. Without `replicationFactor` the ' +
        'change completes synchronously with status 200, and needs no cluster permission.',
      body: topicChangeRequest,
      response,
    }),
    async (request, reply): HandlerResponse => {
      const { preview, plan: _, throttle, configs: given = {}, ...rest } = request.body;
      const isLong = rest.replicationFactor !== undefined;
      if (!isLong && rest.partitions === undefined && Object.keys(given).length === 0) {
        throw new KafkaError('INVALID_REQUEST', 'nothing to change: specify partitions, replicationFactor or configs');
      }

      const { admin, cluster } = await access(request, isLong ? preview : null);
      const bytesPerSecond = rateOf(throttle);
      const values = Object.entries(given).map(([name, value]) => [
        name,
        value === null ? null : withoutUnit(String(value), unitOf(name)),
      ]);
      const changeRequest = { ...rest, configs: Object.fromEntries(values) };

      const planned = await admin.planTopicChanges(cluster, changeRequest);
      admin.refuseSystemTopicChanges(planned, context.systemTopics);
      const { plan } = await checkedPlan(request.body, () => ({ plan: admin.planOfTopicChanges(planned) }));
      const details = { topics: planned.topics, moves: planned.moves };
      if (preview) return { ...details, plan: isLong ? await admin.withCleanup(cluster, plan) : plan, changed: false };

      const work: Work = (own, run) => admin.changeTopics(own, changeRequest, planned, { ...run, bytesPerSecond });
      if (isLong) return startOperation(context, request, reply, `Change of ${changeRequest.topics.join(', ')}`, work);
      await context.outliving(request, (own) => work(own.cluster, { signal: context.stopping, onEvent() {} }));
      return { ...details, changed: true };
    },
  );
}

function currentOperationRoutes(app: FastifyInstance, context: HttpContext): void {
  const access = adminAccess(context);
  const operationResponses = {
    200: {
      description: 'Null if no operation has run since this broker started, and none was interrupted',
      ...lastOperation,
    },
  };

  app.get(
    '/cluster/operation',
    documented({
      operationId: 'describeOperation',
      summary: 'The current or most recent operation on this broker',
      response: operationResponses,
    }),
    async (request): Promise<FromSchema<typeof lastOperation>> => {
      await access(request, true);
      return { operation: context.operations.last };
    },
  );

  app.delete(
    '/cluster/operation',
    documented({
      operationId: 'stopOperation',
      summary: 'Stop the operation running on this broker, or dismiss an interrupted one',
      description:
        'The state is `stopping` until its reassignments are cancelled and its throttles removed. Completed reassignments are kept.',
      response: operationResponses,
    }),
    async (request): Promise<FromSchema<typeof lastOperation>> => {
      const { cluster } = await access(request, false);
      await context.operations.dismiss(cluster);
      void context.operations.stop('stopped by a user');
      return { operation: context.operations.last };
    },
  );
}

function withFindings(plan: Plan, findings: readonly Finding[]): Plan {
  const warnings = findings.map((finding) => `${finding.text}. ${adviceLine(finding)}`.trim());
  return { ...plan, warnings: [...plan.warnings, ...warnings] };
}

/** Starts `work` in the background, and sets the response status to 202. */
function startOperation(
  context: HttpContext,
  request: FastifyRequest,
  reply: FastifyReply,
  title: string,
  work: Work,
): Operation {
  const started = context.operations.start(context, request, title, work);
  reply.status(202);
  return started;
}
