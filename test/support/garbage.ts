import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Runs a full garbage collection. */
export async function collectGarbage(): Promise<void> {
  // A WeakRef keeps its target alive until the end of the current event loop iteration.
  await new Promise(setImmediate);
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
}

/** Runs a full garbage collection, and returns whether it has freed the target. */
export async function isCollected(reference: WeakRef<object>): Promise<boolean> {
  await collectGarbage();
  return reference.deref() === undefined;
}
