import { expect, onTestFinished, test, vi } from 'vitest';
import type { Setup } from '../../src/chaos/options.ts';
import { Network } from '../../src/chaos/run/network.ts';
import { systemRandom } from '../../src/common/platform/random.ts';

async function opened(): Promise<Network> {
  const launchBroker = async () => ({ ready: { bootstrapServers: '', schemaRegistryUrl: null }, stop: () => {} });
  // A real Setup needs a whole command line, and Network reads only these two members.
  const network = new Network({ flags: {}, launchBroker } as unknown as Setup);
  onTestFinished(() => network.close());
  await network.open({});
  return network;
}

test('a run does not take the port of another run whose broker is down', async () => {
  const random = vi.spyOn(systemRandom, 'float');
  onTestFinished(() => random.mockRestore());
  const first = await opened();
  await first.kafka!.close();

  // Make the second run draw the same port.
  random.mockReturnValueOnce(random.mock.results.at(-1)!.value);
  const second = await opened();

  expect(second.kafka!.port).not.toBe(first.kafka!.port);
});
