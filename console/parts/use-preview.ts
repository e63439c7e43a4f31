/**
 * The mechanism of the dialogs that show a change before they apply it. A dialog passes `run` to its `Form` as the first
 * step, or has it run automatically, and applies only the `plan` that it shows.
 */
import { useRef, useState } from 'react';

interface Preview<Plan> {
  /** The plan for the current input. Undefined until it has been previewed, and again after an edit. */
  readonly plan: Plan | undefined;
  readonly run: () => Promise<void>;
  /**
   * For requests that make the broker plan again. Repeats the preview, and rejects if its scope has changed. The dialog
   * then shows the new plan.
   */
  readonly checkUnchanged: (scopeOf: (plan: Plan) => unknown) => Promise<void>;
}

/** @param input everything that the plan depends on, which is compared as JSON */
export function usePreview<Plan>(input: unknown, load: () => Promise<Plan>): Preview<Plan> {
  const key = JSON.stringify(input);
  const [previewed, setPreviewed] = useState<{ readonly key: string; readonly plan: Plan }>();
  const requests = useRef(0);
  const plan = previewed?.key === key ? previewed.plan : undefined;

  const refresh = async (): Promise<Plan> => {
    const request = ++requests.current;
    try {
      const fresh = await load();
      if (request === requests.current) setPreviewed({ key, plan: fresh });
      return fresh;
    } catch (failure) {
      if (request === requests.current) setPreviewed(undefined);
      throw failure;
    }
  };

  return {
    plan,
    run: async () => void (await refresh()),
    async checkUnchanged(scopeOf) {
      const fresh = await refresh();
      if (plan !== undefined && JSON.stringify(scopeOf(plan)) === JSON.stringify(scopeOf(fresh))) return;
      throw new Error('The cluster has changed since the preview, so nothing was applied. Check the new preview.');
    },
  };
}
