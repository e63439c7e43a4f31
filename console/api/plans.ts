import type { plan } from '../../src/services/http/open-api/plans.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { ApiError } from './request.ts';

export type Plan = FromSchema<typeof plan>;

/** Either asks for the plan of a change, or applies the plan with the given ID. */
export type Confirmation = { readonly preview: true } | { readonly plan: string };

/** The response to a change. That of a preview has a plan, and others may have no body. */
export type Planned<Details = unknown> = (Details & { readonly plan?: Plan | undefined }) | undefined;

const PRECONDITION_FAILED = 412;

export function planChanged(sentence: string): ApiError {
  return new ApiError(PRECONDITION_FAILED, 'INVALID_REQUEST', sentence);
}

export function isPlanChanged(failure: unknown): boolean {
  return failure instanceof ApiError && failure.status === PRECONDITION_FAILED;
}

/** Previews or confirms a change whose API has no plans, such as the schema registry's. */
export async function withOwnPlan(
  confirmation: Confirmation,
  { steps = [], losses = [] }: Partial<Plan>,
  apply: () => Promise<unknown>,
): Promise<Planned> {
  const id = JSON.stringify([steps, losses]);
  if ('preview' in confirmation) return { plan: { id, steps, warnings: [], losses } };
  if (confirmation.plan !== id) throw planChanged('The plan has changed.');
  await apply();
  return undefined;
}
