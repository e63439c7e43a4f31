import type { MirrorReport, PromotionSummary } from '../../../protocol/samsa/broker-reports.ts';
import { coordinatorToken, MIRROR_PURPOSE } from '../../../protocol/samsa/client-ids.ts';
import type { Cluster } from '../../client/cluster.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { adminBrokerOf } from '../metadata/admin-broker.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { openAdminClient } from '../peers/admin-client.ts';
import { MirrorCoordinator } from './coordinator.ts';
import { MirrorFetcher } from './fetcher.ts';
import type { MirrorPorts, MirrorSource } from './ports.ts';
import { openSource } from './source.ts';

const MAX_PROBLEM_CHARS = 400;

interface MirrorSettings {
  /** The mirror's definition, in the serialized form that is stored in the metadata. */
  readonly definition: string;
  /** The value of the `stopping` field. */
  readonly stopping: string | undefined;
  readonly onPromoted: (summary: PromotionSummary) => void;
}

/**
 * Runs one mirror on this broker. It fetches records for the mirror partitions that the broker leads, and may also act
 * as the mirror's coordinator.
 */
export class Mirror {
  readonly name: string;
  readonly settings: MirrorSettings;
  readonly #ports: MirrorPorts;
  readonly #destination: Cluster;
  /** The source cluster, or the error that prevented it from being opened. Undefined while it is still being opened. */
  #source: MirrorSource | Error | undefined;
  #fetcher: MirrorFetcher | undefined;
  #coordinator: MirrorCoordinator | undefined;

  constructor(ports: MirrorPorts, name: string, settings: MirrorSettings) {
    this.name = name;
    this.settings = settings;
    this.#ports = ports;
    this.#destination = openAdminClient(ports, ports.metadata.image(), MIRROR_PURPOSE);
    void this.#open();
  }

  async #open(): Promise<void> {
    const source = await openSource(this.#ports, this.name, this.settings.definition);
    this.#source = source;
    if (this.#destination.isClosed) return this.close();
    if (source instanceof Error) {
      this.#ports.loggers
        .named('samsa.replication')
        .error({ mirror: this.name }, `mirror ${this.name}: ${source.message}`);
    } else if (this.settings.stopping === undefined) {
      this.#fetcher = new MirrorFetcher(this.#ports, this.name, source, this.#destination);
    }
    this.update(this.#ports.metadata.image(), true);
  }

  /**
   * The mirror's fetcher. It is undefined if the mirror is stopping or if this broker cannot use the source cluster.
   */
  get fetcher(): MirrorFetcher | undefined {
    return this.#fetcher;
  }

  get #sourceCluster(): Cluster | undefined {
    return this.#source instanceof Error ? undefined : this.#source?.cluster;
  }

  /** The mirror's coordinator. It is undefined unless this broker coordinates the mirror. */
  get coordinator(): MirrorCoordinator | undefined {
    return this.#coordinator;
  }

  update(image: MetadataImage, havePartitionsChanged: boolean): void {
    if (this.#source === undefined) return;
    if (havePartitionsChanged) this.fetcher?.assignPartitions();
    if (adminBrokerOf(image) === this.#ports.config.nodeId) {
      const { definition, stopping } = this.settings;
      this.#coordinator ??= new MirrorCoordinator(
        this.#ports,
        this.name,
        this.#source,
        openAdminClient(this.#ports, image, coordinatorToken(this.name, definition, stopping)),
        this.settings.onPromoted,
      );
      this.#coordinator.update();
    } else {
      this.#coordinator?.close();
      this.#coordinator = undefined;
    }
  }

  /** Returns the mirror's status report. It lists only topics that are lagging or have a problem. */
  report(): MirrorReport {
    const topics = this.fetcher?.topics() ?? [];
    const behind = topics
      .filter(({ lag, problem }) => lag !== 0 || problem !== null)
      .map(({ topic, lag, problem }) => ({ topic, lag, problem }));
    const servers = this.#sourceCluster?.config.bootstrapServers ?? [];
    return {
      name: this.name,
      source: servers.map(({ host, port }) => hostAndPort(host, port)).join(),
      problem: this.#source instanceof Error ? this.#source.message.slice(0, MAX_PROBLEM_CHARS) : null,
      partitions: topics.reduce((sum, { partitions }) => sum + partitions, 0),
      lag: behind.some(({ lag }) => lag === null) ? null : behind.reduce((sum, { lag }) => sum + (lag ?? 0), 0),
      topics: behind,
      sync: this.#coordinator?.report() ?? null,
    };
  }

  close(): void {
    this.fetcher?.close();
    this.#coordinator?.close();
    this.#destination.close();
    this.#sourceCluster?.close();
  }
}
