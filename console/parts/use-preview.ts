/** Keeps the result of a preview for as long as the input that it was made for. */
import { useRef, useState } from 'react';

interface Preview<Plan> {
  /** The plan for the current input. Undefined until it has been previewed, and again after an edit. */
  readonly plan: Plan | undefined;
  readonly run: () => Promise<void>;
}

/** @param input everything that the plan depends on, which is compared as JSON */
export function usePreview<Plan>(input: unknown, load: () => Promise<Plan>): Preview<Plan> {
  const key = JSON.stringify(input);
  const [previewed, setPreviewed] = useState<{ readonly key: string; readonly plan: Plan }>();
  const requests = useRef(0);

  const run = async (): Promise<void> => {
    const request = ++requests.current;
    try {
      const plan = await load();
      if (request === requests.current) setPreviewed({ key, plan });
    } catch (failure) {
      if (request === requests.current) setPreviewed(undefined);
      throw failure;
    }
  };

  return { plan: previewed?.key === key ? previewed.plan : undefined, run };
}
