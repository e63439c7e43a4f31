import type { Init } from '../services/init/init.ts';
import type { InitState } from '../services/init/init-state.ts';

/** Reads the declared state, if there is any. Its code and libraries are loaded only in that case. */
export async function loadInit(
  given: string | InitState | undefined,
  env: NodeJS.ProcessEnv = {},
): Promise<Init | undefined> {
  if (given === undefined && !env.KAFKA_CREATE_TOPICS) return undefined;
  return (await import('../services/init/init.ts')).Init.load(given, env);
}
