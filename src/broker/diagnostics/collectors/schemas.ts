import { IntegerSet } from '../../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../../common/json/untrusted-json.ts';
import type { Evidence } from '../evidence.ts';
import type { DiagnosticsPorts } from '../ports.ts';
import { MAX_NAME_CHARS } from './recent.ts';

/** Schema IDs are not checked if the registry has more versions than this. */
const MAX_VERSIONS = 20_000;
/** Limits the fetches per call of `read`. A longer topic is read over several calls. */
const MAX_FETCHES = 20;

interface SchemaVersion {
  readonly subject: string;
  readonly id: number;
  /** The offset of its record, or −1 if that record marks it as deleted. */
  readonly liveOffset: number;
}

/** Keeps the subjects and IDs of the schema registry, by reading its topic. */
export class SchemaCollector {
  readonly #ports: Pick<DiagnosticsPorts, 'image' | 'config' | 'localClient'>;
  #topicId: string | undefined;
  #offset = 0;
  /** Keyed by version and subject. */
  #versions = new Map<string, SchemaVersion>();
  /** The offset of each subject's last deletion, which deletes all versions before it. */
  #deletions = new Map<string, number>();

  constructor(ports: Pick<DiagnosticsPorts, 'image' | 'config' | 'localClient'>) {
    this.#ports = ports;
  }

  /** Resolves to undefined unless the whole topic could be read. */
  async read(): Promise<Evidence['schemas']> {
    const topic = this.#ports.image().topicsByName.get(this.#ports.config.schemaRegistryTopic);
    if (topic?.id !== this.#topicId) this.#reset(topic?.id);
    if (topic === undefined) return undefined;

    const isCaughtUp = await this.#catchUp(topic.name).catch(() => false);
    if (!isCaughtUp) return undefined;

    const subjects = new Set<string>();
    const ids = new IntegerSet();
    for (const { subject, id, liveOffset } of this.#versions.values()) {
      const isDeleted = liveOffset < (this.#deletions.get(subject) ?? 0);
      if (!isDeleted) subjects.add(subject);
      if (Number.isInteger(id)) ids.add(id);
    }
    return { subjects, ids };
  }

  #reset(topicId: string | undefined): void {
    this.#topicId = topicId;
    this.#offset = 0;
    this.#versions = new Map();
    this.#deletions = new Map();
  }

  /** Applies new records, and resolves to whether it reached the end of the topic. */
  async #catchUp(topic: string): Promise<boolean> {
    const versions = this.#versions;
    const client = this.#ports.localClient();
    try {
      for (let fetches = 0; fetches < MAX_FETCHES; fetches++) {
        const isTooLarge = versions.size > MAX_VERSIONS || this.#deletions.size > MAX_VERSIONS;
        if (isTooLarge) return false;

        const partitions = [{ topic, partition: 0, offset: this.#offset }];
        const [read] = await client.fetch({ partitions, maxMessages: 200, maxBytes: 256 * 1024 });
        if (read === undefined || read.error !== null) return false;

        // A concurrent call may have found that the topic was deleted or recreated.
        const wasReset = versions !== this.#versions;
        if (wasReset) return false;

        for (const { key, value, offset } of read.messages) {
          // A concurrent call may have applied this record already.
          if (offset >= this.#offset) this.#apply(key, value, offset);
        }
        this.#offset = Math.max(this.#offset, read.nextOffset);
        if (read.nextOffset >= read.endOffset) return true;
      }
      return false;
    } finally {
      await client.close();
    }
  }

  #apply(key: Buffer | null, value: Buffer | null, offset: number): void {
    const { keytype, subject, version } = fieldsOf(key);
    if (typeof subject !== 'string' || subject.length > 2 * MAX_NAME_CHARS) return;

    if (keytype === 'DELETE_SUBJECT' && value !== null) {
      this.#deletions.set(subject, offset);
    } else if (keytype === 'SCHEMA' && typeof version === 'number') {
      this.#applyVersion(subject, version, value, offset);
    }
  }

  #applyVersion(subject: string, version: number, value: Buffer | null, offset: number): void {
    const { id, deleted } = fieldsOf(value);
    const key = `${version} ${subject}`;
    if (typeof id === 'number') {
      const liveOffset = deleted === true ? -1 : offset;
      this.#versions.set(key, { subject, id, liveOffset });
    } else {
      this.#versions.delete(key);
    }
  }
}

function fieldsOf(bytes: Buffer | null): Readonly<Record<string, unknown>> {
  try {
    return Object(parseRecordJson(bytes?.toString() ?? 'null'));
  } catch {
    // Registries skip records that are not JSON, too.
    return {};
  }
}
