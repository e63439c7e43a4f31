/** One mirror on one broker: fetches for the partitions that the broker leads, and perhaps coordinates the mirror. */
import type { MirrorReport } from '../../../../protocol/broker-reports.ts';
import { parseDefinition, sourceConfig } from '../../../admin/mirror/definition.ts';
import { reasonOf } from '../../../admin/mirror/metadata-sync.ts';
import { Cluster } from '../../../client/cluster.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import { adminBrokerOf, openAdminClient } from '../peers/admin-client.ts';
import { MirrorCoordinator } from './coordinator.ts';
import { MirrorFetcher } from './fetcher.ts';
import type { MirrorPorts, MirrorSource } from './ports.ts';

interface MirrorSettings {
  /** As stored in the metadata. */
  readonly definition: string;
  readonly isStopping: boolean;
}

export class Mirror {
  readonly name: string;
  readonly settings: MirrorSettings;
  /** Undefined if the mirror is stopping, or its definition is invalid. */
  readonly fetcher: MirrorFetcher | undefined;
  readonly #ports: MirrorPorts;
  readonly #source: MirrorSource | Error;
  readonly #destination: Cluster;
  #coordinator: MirrorCoordinator | undefined;

  constructor(ports: MirrorPorts, name: string, settings: MirrorSettings) {
    this.name = name;
    this.settings = settings;
    this.#ports = ports;
    this.#source = openSource(ports, settings.definition);
    this.#destination = openAdminClient(ports, ports.metadata.image(), 'mirror');
    if (this.#source instanceof Error || settings.isStopping) return;
    this.fetcher = new MirrorFetcher(ports, name, this.#source, this.#destination);
  }

  /** Undefined unless this broker coordinates the mirror. */
  get coordinator(): MirrorCoordinator | undefined {
    return this.#coordinator;
  }

  update(image: MetadataImage, havePartitionsChanged: boolean): void {
    if (havePartitionsChanged) this.fetcher?.assignPartitions();
    if (adminBrokerOf(image) === this.#ports.config.nodeId) {
      this.#coordinator ??= new MirrorCoordinator(this.#ports, this.name, this.#source, this.#destination);
      this.#coordinator.update();
    } else {
      this.#coordinator?.close();
      this.#coordinator = undefined;
    }
  }

  /** Lists only the topics that lag or have a problem, as many as fit into `maxBytes`. */
  report(maxBytes: number): MirrorReport {
    const topics = this.fetcher?.topics() ?? [];
    const behind = topics
      .filter(({ lag, problem }) => lag !== 0 || problem !== null)
      .map(({ topic, lag, problem }) => ({ topic, lag, problem }));
    let bytes = 0;
    const listed = behind.filter((topic) => {
      bytes += Buffer.byteLength(JSON.stringify(topic));
      return bytes <= maxBytes;
    });
    const servers = this.#source instanceof Error ? [] : this.#source.cluster.config.bootstrapServers;
    return {
      name: this.name,
      source: servers.map(({ host, port }) => hostAndPort(host, port)).join(),
      partitions: topics.reduce((sum, { partitions }) => sum + partitions, 0),
      lag: behind.some(({ lag }) => lag === null) ? null : behind.reduce((sum, { lag }) => sum + (lag ?? 0), 0),
      topics: listed,
      isCut: listed.length < behind.length,
      sync: this.#coordinator?.report() ?? null,
    };
  }

  close(): void {
    this.fetcher?.close();
    this.#coordinator?.close();
    this.#destination.close();
    if (!(this.#source instanceof Error)) this.#source.cluster.close();
  }
}

function openSource({ clock, random, network }: MirrorPorts, text: string): MirrorSource | Error {
  try {
    const definition = parseDefinition(text);
    return { definition, cluster: new Cluster(sourceConfig(definition), { clock, random, network }) };
  } catch (cause) {
    return new Error(`invalid definition: ${reasonOf(cause)}`);
  }
}
