import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { MirrorReport, PromotionSummary } from '../../../protocol/samsa/broker-reports.ts';
import { mirrorFields } from '../../common/config/mirror-keys.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { Mirror } from './mirror.ts';
import type { MirrorPorts } from './ports.ts';

/** How many promotion summaries a broker keeps. A summary lists what a promoted mirror did and did not copy. */
const MAX_SUMMARIES = 20;

/** Runs this broker's part of every mirror that is defined in the cluster metadata (ADR 0094). */
export class Mirrors {
  readonly #ports: MirrorPorts;
  readonly #mirrors = new Map<string, Mirror>();
  /** The last reports of the mirrors that this broker has promoted most recently. */
  #promoted: MirrorReport[] = [];

  constructor(ports: MirrorPorts, stopping: AbortSignal) {
    this.#ports = ports;
    stopping.addEventListener('abort', () => this.#retain(() => false), { once: true });

    let isFirst = true;
    void ports.metadata.addListener((image, { topics, configs }) => {
      if (stopping.aborted) return;
      if (isFirst || configs.size > 0) this.#applyDefinitions(image);
      for (const mirror of this.#mirrors.values()) mirror.update(image, isFirst || topics.size + configs.size > 0);
      isFirst = false;
    });
  }

  get all(): Iterable<Mirror> {
    return this.#mirrors.values();
  }

  report(): MirrorReport[] {
    const running = Array.from(this.all, (mirror) => mirror.report());
    return [...running, ...this.#promoted];
  }

  #keepSummary(name: string, summary: PromotionSummary): void {
    // A promotion that is repeated after a failure finds nothing left to copy, so the first summary is the right one.
    if (this.#promoted.some((report) => report.name === name)) return;
    this.#promoted.push({
      name,
      source: '',
      problem: null,
      partitions: 0,
      lag: 0,
      topics: [],
      sync: null,
      summary,
    });
    if (this.#promoted.length > MAX_SUMMARIES) this.#promoted.shift();
  }

  #applyDefinitions(image: MetadataImage): void {
    const defined = mirrorFields(image.configs(ConfigResourceType.BROKER, ''));
    // When a mirror enters the stopping state, replace its instance with a new one. This cancels the old instance's
    // requests, which could otherwise hang if the source is unreachable.
    this.#retain(({ name, settings }) => {
      const fields = defined.get(name);
      return fields?.get('definition') === settings.definition && fields.get('stopping') === settings.stopping;
    });

    for (const [name, fields] of defined) {
      const definition = fields.get('definition');
      if (definition === undefined || this.#mirrors.has(name)) continue;
      const stopping = fields.get('stopping');
      // A new mirror that reuses a promoted mirror's name must not inherit its report.
      if (stopping === undefined) this.#promoted = this.#promoted.filter((report) => report.name !== name);
      const onPromoted = (summary: PromotionSummary): void => this.#keepSummary(name, summary);
      this.#mirrors.set(name, new Mirror(this.#ports, name, { definition, stopping, onPromoted }));
    }
  }

  #retain(isCurrent: (mirror: Mirror) => boolean): void {
    for (const mirror of this.#mirrors.values()) {
      if (isCurrent(mirror)) continue;
      mirror.close();
      this.#mirrors.delete(mirror.name);
    }
  }
}
