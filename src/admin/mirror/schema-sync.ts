import type { Cluster } from '../../client/cluster.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { type CopiedTopicIds, settingsForCopies, withEarlierIds } from '../copy/plain-schemas.ts';
import type { SchemaSelection } from '../copy/schema-selection.ts';
import { copySchemas, offsetRangeOf, originOf, readRegistry, restorePlainSchemas } from '../copy/schemas.ts';
import { type MirrorDefinition, selectsTopic } from './definition.ts';

type Outcome = Omit<SchemaSelection, 'records'>;

interface RunOptions {
  readonly dryRun?: boolean;
  readonly topicIds?: CopiedTopicIds;
}

/** Keeps this cluster's schema registry in step with that of a mirror's source (ADR 0093). */
export class SchemaSync {
  readonly #source: Cluster;
  readonly #destination: Cluster;
  readonly #definition: MirrorDefinition;
  readonly #localTopic: string;
  /** The last outcome, which holds until either registry gets a record. */
  #last: { readonly fingerprint: string; readonly outcome: Outcome } | undefined;

  constructor(source: Cluster, destination: Cluster, definition: MirrorDefinition, localTopic: string) {
    this.#source = source;
    this.#destination = destination;
    this.#definition = definition;
    this.#localTopic = localTopic;
  }

  /**
   * Copies the changes, or with `--no-schemas`, only reserves the source's IDs. Resolves with undefined if the source
   * has no registry, or hides it.
   * @param mirrored the topics that the mirror has created
   */
  async run(
    mirrored: Iterable<string>,
    { dryRun = false, topicIds = new Map() }: RunOptions = {},
  ): Promise<Outcome | undefined> {
    const source = this.#source;
    const destination = this.#destination;
    const definition = this.#definition;
    const topic = definition.schemasTopic ?? SCHEMAS_TOPIC;
    const range = await offsetRangeOf(source, topic);
    if (range === undefined) return undefined;
    const origin = originOf((await source.metadata([])).clusterId, (await source.topic(topic)).topicId);
    const localRange = await offsetRangeOf(destination, this.#localTopic);
    const fingerprint = JSON.stringify([origin, range, localRange, [...topicIds]]);
    if (fingerprint === this.#last?.fingerprint) return this.#last.outcome;
    const { snapshot } = await source.retrying(() => readRegistry(source, topic));
    const allIds = withEarlierIds(snapshot, topicIds);
    for (const entry of settingsForCopies(snapshot, topicIds)) snapshot.entries.set(entry.key, entry);
    const isWhole = definition.topics.length + definition.excludedTopics.length === 0;
    const { records: _, ...outcome } = await copySchemas(destination, this.#localTopic, snapshot, {
      mode: definition.schemasTopic === null ? 'ids' : 'mirror',
      origin,
      selectsTopic: isWhole ? undefined : selectsTopic(definition, mirrored),
      dryRun,
    });
    const mayBeFailback = allIds.size > topicIds.size && definition.schemasTopic !== null;
    if (mayBeFailback && !dryRun) await restorePlainSchemas(destination, this.#localTopic, allIds);
    this.#last = { fingerprint, outcome };
    return outcome;
  }
}
