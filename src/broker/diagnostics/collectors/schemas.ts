import { IntegerSet } from '../../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../../common/collections/untrusted-json.ts';
import type { Evidence } from '../evidence.ts';
import type { DiagnosticsPorts } from '../ports.ts';
import { MAX_NAME_CHARS } from './recent.ts';

/** Schema IDs are not checked if the registry has more versions than this. */
const MAX_VERSIONS = 20_000;
/** Limits the fetches per call of `read`. A longer topic is read over several calls. */
const MAX_FETCHES = 20;

/** Keeps the subjects and IDs of the schema registry, by reading its topic. */
export class SchemaCollector {
  readonly #ports: Pick<DiagnosticsPorts, 'image' | 'config' | 'localClient'>;
  #topicId: string | undefined;
  #offset = 0;
  /** Schema versions, keyed by subject and version. One is deleted if its offset precedes its subject's last deletion. */
  #versions = new Map<string, { readonly subject: string; readonly id: number; readonly liveOffset: number }>();
  #deletions = new Map<string, number>();

  constructor(ports: Pick<DiagnosticsPorts, 'image' | 'config' | 'localClient'>) {
    this.#ports = ports;
  }

  /** Resolves to undefined unless the whole topic could be read. */
  async read(): Promise<Evidence['schemas']> {
    const topic = this.#ports.image().topicsByName.get(this.#ports.config.schemaRegistryTopic);
    if (topic?.id !== this.#topicId) {
      [this.#topicId, this.#offset, this.#versions, this.#deletions] = [topic?.id, 0, new Map(), new Map()];
    }
    if (topic === undefined || !(await this.#catchUp(topic.name).catch(() => false))) return undefined;
    const versions = [...this.#versions.values()];
    const ids = new IntegerSet();
    for (const { id } of versions) if (Number.isInteger(id)) ids.add(id);
    return {
      subjects: new Set(
        versions.flatMap(({ subject, liveOffset }) =>
          liveOffset < (this.#deletions.get(subject) ?? 0) ? [] : [subject],
        ),
      ),
      ids,
    };
  }

  async #catchUp(topic: string): Promise<boolean> {
    const versions = this.#versions;
    const client = this.#ports.localClient();
    try {
      for (
        let fetches = 0;
        fetches < MAX_FETCHES && Math.max(versions.size, this.#deletions.size) <= MAX_VERSIONS;
        fetches++
      ) {
        const partitions = [{ topic, partition: 0, offset: this.#offset }];
        const [read] = await client.fetch({ partitions, maxMessages: 200, maxBytes: 256 * 1024 });
        if (read === undefined || read.error !== null || versions !== this.#versions) return false;
        // A concurrent call may have applied these records already.
        for (const { key, value, offset } of read.messages) if (offset >= this.#offset) this.#apply(key, value, offset);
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
    if (keytype === 'DELETE_SUBJECT' && value !== null) this.#deletions.set(subject, offset);
    else if (keytype === 'SCHEMA' && typeof version === 'number') {
      const { id, deleted } = fieldsOf(value);
      if (typeof id === 'number') {
        this.#versions.set(`${version} ${subject}`, { subject, id, liveOffset: deleted === true ? -1 : offset });
      } else {
        this.#versions.delete(`${version} ${subject}`);
      }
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
