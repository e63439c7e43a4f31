/**
 * Appends to a log during its maintenance, on a disk with random latency and faults, then crashes and checks what
 * recovery finds. Latency is counted in event loop iterations, so a seed determines the whole run.
 */
import { expect, it } from 'vitest';
import { seeds } from '../../support/long.ts';
import { BusyLog, scenarioOf } from './busy-log.ts';

it('a crash during maintenance with concurrent appends loses nothing durable', { tags: 'both' }, async () => {
  const reached = new Set<string>();
  for (const seed of seeds(400, 5000)) {
    const scenario = scenarioOf(seed);
    await new BusyLog(scenario, reached).run().catch((cause) => {
      throw new Error(`${JSON.stringify(scenario)}: ${cause.message}`, { cause });
    });
  }
  expect([...reached].sort()).toEqual([
    'append during DeleteRecords',
    'append during a change to compaction',
    'append during compaction',
    'append during local retention',
    'append during retention',
    'append during retention of the whole log',
    'fault: EIO',
    'fault: full disk',
    'fault: no space for the manifest',
    'fault: power failure',
  ]);
});
