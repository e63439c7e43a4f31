/** Implements the `preview` and `plan` parameters of the routes that change something. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Pins, type Plan, pinsOf } from '../../admin/plans/plan.ts';
import { ProblemError, problem } from './problem.ts';

export interface Confirmation {
  readonly preview: boolean;
  readonly plan?: string | undefined;
}

type Planner<Planned> = (pins: Pins) => Planned | Promise<Planned>;

/** Plans a change, and rejects with status 412 if the request confirms another plan. */
export async function checkedPlan<Planned extends { readonly plan: Plan }>(
  { plan: id }: Confirmation,
  planner: Planner<Planned>,
): Promise<Planned> {
  const planned = await planner(pinsOf(id ?? ''));
  if (id === undefined || id === planned.plan.id) return planned;
  const sentence = 'the plan has changed since its preview, so nothing was applied. Preview the change again';
  throw new ProblemError(problem(new KafkaError('INVALID_REQUEST', sentence), 412));
}

/**
 * Like `checkedPlan`, but only for a request that previews or confirms a plan. Others must not fail, or wait, because
 * planning needs a further permission or an available leader.
 */
export async function planIfAsked<Planned extends { readonly plan: Plan }>(
  request: Confirmation,
  planner: Planner<Planned>,
): Promise<Planned | undefined> {
  return request.preview || request.plan !== undefined ? checkedPlan(request, planner) : undefined;
}

/**
 * Serves a change that has a dry run of its own.
 * @param run must change nothing if `dryRun` is set
 */
export async function previewOrRun<Result extends object>(
  request: Confirmation,
  run: (dryRun: boolean) => Promise<Result>,
  describe: (result: Result) => Plan,
): Promise<Result & { readonly plan?: Plan }> {
  const planned = await planIfAsked(request, async () => {
    const result = await run(true);
    return { ...result, plan: describe(result) };
  });
  return request.preview && planned !== undefined ? planned : run(false);
}
