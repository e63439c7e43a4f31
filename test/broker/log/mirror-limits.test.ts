import { expect, it } from 'vitest';
import { mirroredProducerId, RESTORE_MIRROR } from '../../../protocol/mirror.ts';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { MirrorLimits } from '../../../src/broker/log/appends/mirror-limits.ts';
import { NOW, openLog } from './fixture.ts';

it('counts five aborted transactions of a mirror as one producer, and none of a restore', async () => {
  const { clock } = await openLog();
  const logOf = (mirror: string, abortedCount: number) => ({
    name: 'copy-0',
    config: { mirror: { mirror } },
    producers: new Set([mirroredProducerId(7)]),
    abortedCount,
    logStartOffset: 0,
    logEndOffset: 0,
    nextOffset: 0,
  });
  const [mirrored, restored] = [logOf('old', 4), logOf(RESTORE_MIRROR, 100)];
  const limits = new MirrorLimits(clock, () => [mirrored, restored], 1000, 2);
  const marker = { type: 'abort', coordinatorEpoch: 0, producerId: 7, producerEpoch: 0, timestamp: NOW } as const;
  const aborts = [new BatchView(buildEndTxnMarker(marker))];
  limits.admit(mirrored, aborts);
  expect(() => limits.admit(mirrored, aborts)).toThrow('raise samsa.mirror.max.producers');
  limits.admit(restored, aborts);
});
