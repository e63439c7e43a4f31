/** Holds what a writer has left to the defaults against the topic's records (ADR 0340). */
import type { Cluster } from '../../client/cluster.ts';
import type { RegistryState } from '../schema-registry/store/state.ts';
import {
  compareFormat,
  contrast,
  type Format,
  FormatConflict,
  type FormatQuestion,
} from '../schema-registry/topic-format.ts';
import type { Choice } from '../schema-registry/values.ts';

/**
 * Returns the choice, with the framing of the topic's records if none is named or saved. Rejects with `FormatConflict`
 * if their consumers could not read what it writes, unless the writer has chosen that format.
 * @param choice undefined if the data would be written as it is
 */
export async function inTopicFormat(
  cluster: Cluster,
  state: RegistryState,
  question: FormatQuestion,
  choice: Choice | undefined,
): Promise<Choice | undefined> {
  const { topic, part, wanted } = question;
  const named = choice === undefined || 'files' in choice ? undefined : choice;
  const namesFormat = choice !== undefined && ('files' in choice || (choice.plain ?? choice.framing) !== undefined);
  const namesVersion = (named?.version ?? named?.id) !== undefined;
  const lacksFraming = wanted.kind === 'plain' && wanted.framing === undefined;
  if (!lacksFraming && (namesFormat || (namesVersion && wanted.kind === 'id'))) return choice;

  const { other, fit } = await compareFormat(cluster, state, question);
  // A version is a choice of the schema, but it is the topic's plain schema that omits the ID.
  const choosesSchema = namesVersion && other?.kind !== 'id';
  // Another subject than the topic's is a choice of the schema type.
  const choosesType = wanted.kind === 'id' && other?.kind === 'id' && named?.subject !== `${topic}-${part}`;
  const isChosen = namesFormat || choosesSchema || choosesType;
  if (other !== undefined && !isChosen) {
    const problem = `${contrast(question, other)}, so their consumers could not read this one`;
    throw new FormatConflict(`${problem}. ${adviceFor(wanted, other)}`);
  }
  return choice && lacksFraming && fit?.framing !== 'none' ? { ...choice, framing: fit?.framing } : choice;
}

function adviceFor(wanted: Format, other: Format): string {
  const toFollow = other.kind === 'text' ? 'Send it without a schema' : "Save the topic's plain schema";
  switch (wanted.kind) {
    case 'id':
      return `${other.kind === 'id' ? 'Name the schema of those records' : toFollow}, or if the topic is changing its format, name a version of the schema or choose to write its ID`;
    case 'plain':
      return "Change or remove the topic's plain schema, or if the topic is changing its format, choose explicitly to write no ID";
    default:
      return `${other.kind === 'id' ? 'Name their schema' : toFollow}, or ask for text instead of the topic's format`;
  }
}
