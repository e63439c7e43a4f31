/** Schemas for previewing a change, and for confirming its plan. */
import { closedObject, objectOf } from './schemas.ts';

const sentences = { type: 'array', items: { type: 'string' } } as const;

export const plan = {
  ...objectOf({
    id: { type: 'string', description: 'Repeat the request with this as `plan` to apply exactly this plan' },
    steps: { ...sentences, description: 'What would happen. Empty if nothing would change' },
    warnings: { ...sentences, description: 'What cannot be carried out, or calls for caution' },
    losses: { ...sentences, description: 'What would be destroyed or put at risk' },
  }),
  description: 'What the change would do. Returned only by a preview',
} as const;

/** The request properties of every change that has a plan. */
export const confirmation = {
  preview: { type: 'boolean', default: false, description: 'Dry run: return the `plan`, and change nothing' },
  plan: {
    type: 'string',
    description:
      'The `id` of a previewed plan. If that plan no longer holds, nothing is changed, and the status is 412. Without it, the request applies to the current state',
  },
} as const;

export const confirmationQuery = closedObject([], confirmation);

/** The response to the preview of a change that otherwise returns nothing. */
export const previewed = { description: 'The result of a preview', ...objectOf({ plan }) } as const;

/** Adds the `plan` of a preview to a response. */
export function withPlan<const Properties extends object>(properties: Properties) {
  return objectOf(properties, { plan });
}
