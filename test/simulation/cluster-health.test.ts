/**
 * Tests what `samsa cluster` reports for unhealthy clusters. `npm run test:compat -- cluster-health` compares more
 * cases with Apache Kafka's tools, using real processes.
 */

import { describe, expect, it, vi } from 'vitest';
import { NO_PINS } from '../../src/admin/changes/change.ts';
import { prepareElections } from '../../src/admin/elections.ts';
import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import { prepareNodeRemoval } from '../../src/admin/nodes/removal.ts';
import { planReplacement } from '../../src/admin/nodes/replacement.ts';
import { describeCluster } from '../../src/cli/commands/cluster/overview.ts';
import { Output } from '../../src/cli/commands/output.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import { sleep } from '../../src/common/async/sleep.ts';
import * as api from '../support/apis.ts';
import { NewNodes } from './new-nodes.ts';

const SOON_MS = 60_000;
const BOOTSTRAP = 'controller.quorum.bootstrap.servers=node1:9093';
const JOINING = [BOOTSTRAP, 'controller.quorum.auto.join.enable=true'];
const HEALTHY = ['3 controllers in sync', expect.stringMatching(/^all \d+ partitions? have a leader/)];

class Watched extends NewNodes {
  /** Starts three voters that are also brokers, and creates a topic that survives the loss of any one of them. */
  static async start(seed: number): Promise<Watched> {
    const nodes = new Watched(seed);
    for (const id of [1, 2, 3]) nodes.boot(id, JOINING);
    await nodes.form([1, 2, 3]);
    await nodes.time.finish(nodes.voters([1, 2, 3]), SOON_MS);
    await nodes.create('orders', [1, 2, 3], { 'min.insync.replicas': '2' });
    await nodes.says(HEALTHY);
    return nodes;
  }

  async create(name: string, brokerIds: readonly number[], configs: Readonly<Record<string, string>> = {}) {
    const topic = {
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds }],
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
    };
    const response = this.client.then((client) => client.send(api.createTopics, { topics: [topic] }));
    expect((await this.time.finish(response, SOON_MS)).topics[0]!.errorCode).toBe(0);
  }

  kill(id: number): void {
    this.machines.findLast(({ name }) => name === `node${id}`)!.kill();
  }

  /** Resolves when `samsa cluster`, run against node 1, reports the expected findings. */
  async says(wanted: readonly unknown[]): Promise<void> {
    const endMs = this.time.monotonic() + SOON_MS;
    for (;;) {
      const found = await this.#findings();
      try {
        expect(found).toEqual(wanted);
        return;
      } catch (failure) {
        if (this.time.monotonic() > endMs) throw failure;
      }
      await this.run(1000);
    }
  }

  /** Runs an operation with a new client that connects to node 1. */
  operate<Result>(work: (cluster: Cluster) => Promise<Result>): Promise<Result> {
    const ports = { clock: this.time, random: this.random, network: this.network.host('operator') };
    const cluster = new Cluster(
      clientConfig(new Map([['bootstrap.servers', 'node1:9092']]), () => ''),
      ports,
    );
    return this.time.finish(
      work(cluster).finally(() => cluster.close()),
      SOON_MS,
    );
  }

  async #findings(): Promise<string[]> {
    let text = '';
    const output = new Output({ write: (piece) => (text += piece) }, true);
    await this.operate((cluster) => describeCluster({ cluster, output }));
    return JSON.parse(text).findings.map((finding: { readonly text: string }) => finding.text);
  }
}

const starts = (text: string) => expect.stringMatching(new RegExp(`^${text}`));

describe('samsa cluster', () => {
  it('does not mistake a controller with a new disk for the original voter', { tags: 'long' }, async () => {
    const nodes = await Watched.start(1);
    nodes.kill(3);
    nodes.boot(3, [BOOTSTRAP]);
    await nodes.form([1, 2, 3]);
    await nodes.says([starts('controller 3 is no longer a voter'), HEALTHY[1]]);
    // Follow the advice that `samsa cluster` gave.
    nodes.kill(3);
    nodes.boot(3, JOINING);
    await nodes.says(HEALTHY);
  });

  it('reports a disconnected node in both its voter and broker roles, and lists the affected partitions', async () => {
    const nodes = await Watched.start(2);
    await nodes.create('strict', [1, 2, 3], { 'min.insync.replicas': '3' });
    await nodes.create('single', [3]);
    nodes.network.isolate('node3');
    await nodes.says([
      starts('broker 3 is down, and has 3 replicas: '),
      '1 partition without a leader: single-0',
      starts('1 partition rejects acks=all.*: strict-0$'),
      '1 of 3 controllers are out of sync with the active controller: 3',
      'until the missing replicas are back, the loss of another broker would stop 1 topic: orders',
      'the loss of one broker would stop 1 topic: strict',
    ]);
    // Verify the advice by checking which of the admin commands can actually plan their operation.
    await nodes.operate(async (cluster) => {
      const { findings } = await clusterHealth(cluster, 5000);
      expect(findings.flatMap(({ commands = [] }) => commands.map(({ command }) => command))).toEqual([
        'samsa cluster replace 3',
      ]);
      await planReplacement(cluster, 3);
      const removal = prepareNodeRemoval(cluster, 3, { bytesPerSecond: 1, wait: true }, NO_PINS);
      await expect(removal).rejects.toThrow('have no leader to copy from');
      const elections = await prepareElections(cluster, 'unclean', { topics: [] });
      expect((await elections.preview()).partitions).toMatchObject([{ topic: 'single', to: null }]);
    });
  });

  it('reports a broker that stops during the check as down, and does not blame its disk', async () => {
    const nodes = await Watched.start(5);
    const { findings } = await nodes.operate((cluster) => {
      vi.spyOn(cluster, 'metadata').mockImplementationOnce(async (topics) => {
        nodes.kill(3);
        await sleep(nodes.time, 20_000);
        return cluster.metadata(topics);
      });
      return clusterHealth(cluster, 5000);
    });
    expect(findings[0]).toMatchObject({ status: 'warning', text: starts('broker 3 is down') });
    expect(findings.filter(({ status }) => status === 'problem')).toEqual([]);
  });

  it('reports a controller that is not a voter', { tags: 'long' }, async () => {
    const nodes = await Watched.start(3);
    nodes.boot(4, [BOOTSTRAP]);
    await nodes.form([1, 2, 3, 4]);
    await nodes.says(['node 4 is a controller but not a voter', HEALTHY[1]]);
  });

  it('reports that the controller quorum cannot be described when most controllers are down', {
    tags: 'long',
  }, async () => {
    const nodes = await Watched.start(4);
    nodes.kill(2);
    nodes.kill(3);
    await nodes.says(expect.arrayContaining([starts('cannot describe the controller quorum')]));
  });
});
