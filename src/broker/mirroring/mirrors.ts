/** Runs this broker's part of every mirror that is defined in the cluster metadata (ADR 0094). */
import type { MirrorReport } from '../../../protocol/broker-reports.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { mirrorFields } from '../../common/config/mirror-keys.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { Mirror } from './mirror.ts';
import type { MirrorPorts } from './ports.ts';

/**
 * The size limit for the topic list in a report. A report is sent as a config value, which cannot exceed 32,767 bytes,
 * so this limit leaves room for the other fields.
 */
const MAX_TOPIC_REPORT_BYTES = 16_000;

export class Mirrors {
  readonly #ports: MirrorPorts;
  readonly #mirrors = new Map<string, Mirror>();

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
    return Array.from(this.all, (mirror) => mirror.report(MAX_TOPIC_REPORT_BYTES / this.#mirrors.size));
  }

  #applyDefinitions(image: MetadataImage): void {
    const defined = mirrorFields(image.configs(ConfigResourceType.BROKER, ''));
    // When a mirror enters the stopping state, replace its instance with a new one. This cancels the old instance's
    // requests, which could otherwise hang if the source is unreachable.
    this.#retain(({ name, settings }) => {
      const fields = defined.get(name);
      return fields?.get('definition') === settings.definition && fields.has('stopping') === settings.isStopping;
    });
    for (const [name, fields] of defined) {
      const definition = fields.get('definition');
      if (definition === undefined || this.#mirrors.has(name)) continue;
      this.#mirrors.set(name, new Mirror(this.#ports, name, { definition, isStopping: fields.has('stopping') }));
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
