import type { LookupFunction } from 'node:net';
import { expect, it } from 'vitest';
import { rememberingLookup } from '../../../src/common/platform/network/remembering-lookup.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

function resolver() {
  const time = new VirtualTime();
  const pending: Parameters<LookupFunction>[2][] = [];
  const results: unknown[] = [];
  const lookup = rememberingLookup((_host, _options, callback) => void pending.push(callback), time);
  return {
    time,
    results,
    ask: (host: string) => lookup(host, {}, (error, address) => void results.push(error?.message ?? address)),
    respond: (result: string | Error) =>
      result instanceof Error ? pending.shift()!(result, '') : pending.shift()!(null, result, 4),
  };
}

it('prefers the current address to the previous one', async () => {
  const { time, results, ask, respond } = resolver();
  for (const address of ['10.0.0.1', '10.0.0.2']) {
    ask('node1');
    respond(address);
  }
  await time.advance(5000);
  expect(results).toEqual(['10.0.0.1', '10.0.0.2']);
});

it('returns the previous address if the lookup hangs, and remembers the late result', async () => {
  const { time, results, ask, respond } = resolver();
  ask('node1');
  respond('10.0.0.1');
  ask('node1');
  await time.advance(1000);
  respond('10.0.0.2');
  ask('node1');
  ask('node2');
  await time.advance(5000);
  expect(results).toEqual(['10.0.0.1', '10.0.0.1', '10.0.0.2']);
});

it('forgets a host that no longer resolves', async () => {
  const { time, results, ask, respond } = resolver();
  for (const result of ['10.0.0.1', new Error('ENOTFOUND')]) {
    ask('node1');
    respond(result);
  }
  ask('node1');
  await time.advance(5000);
  expect(results).toEqual(['10.0.0.1', 'ENOTFOUND']);
});
