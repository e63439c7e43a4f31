/** Starts counting event loop iterations. The returned function stops counting and returns the count. */
export function loopIterations(): () => number {
  let turns = 0;
  let isCounting = true;
  const count = (): void => {
    turns++;
    if (isCounting) setImmediate(count);
  };
  count();
  return () => {
    isCounting = false;
    return turns;
  };
}
