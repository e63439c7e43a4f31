/**
 * kafkajs 2.2.4 sets a timer for the end of its last throttle, which is in the past unless it is being throttled. Node
 * warns about that once per process. This hides the warning if kafkajs has caused it.
 */
const emitWarning = process.emitWarning;

// A worker runs this file again for each test file.
if (emitWarning.name !== 'emitOtherWarning') {
  process.emitWarning = function emitOtherWarning(...args: unknown[]): void {
    const isNegativeTimer = args.includes('TimeoutNegativeWarning');
    if (isNegativeTimer && new Error().stack?.includes('scheduleCheckPendingRequests')) return;
    Reflect.apply(emitWarning, process, args);
  };
}
