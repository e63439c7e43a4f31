/**
 * The shapes of an archive's metadata objects. Anyone who can write to the bucket can edit them, so they are checked
 * before use. Unknown properties are allowed.
 */

/** Returns the path of the first invalid value, or undefined if there is none. */
export type Shape = (value: unknown, path: string) => string | undefined;

const when =
  (isValid: (value: unknown) => boolean): Shape =>
  (value, path) =>
    isValid(value) ? undefined : path;
const matching = (pattern: RegExp) => when((value) => typeof value === 'string' && pattern.test(value));
const integerFrom = (least: number) => when((value) => Number.isSafeInteger(value) && Number(value) >= least);
const optional =
  (shape: Shape): Shape =>
  (value, path) =>
    value === undefined || value === null ? undefined : shape(value, path);

function entries(isArray: boolean, shape: Shape): Shape {
  return (value, path) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value) !== isArray) return path;
    for (const [key, each] of Object.entries(value)) {
      const invalid = shape(each, `${path}[${key.slice(0, 100)}]`);
      if (invalid !== undefined) return invalid;
    }
    return undefined;
  };
}

function object(fields: Readonly<Record<string, Shape>>): Shape {
  return (value, path) => {
    for (const [key, shape] of Object.entries(fields)) {
      const invalid = shape(Object(value)[key], `${path}.${key}`);
      if (invalid !== undefined) return invalid;
    }
    return undefined;
  };
}

const list = (shape: Shape) => entries(true, shape);
const map = (shape: Shape) => entries(false, shape);
const text = when((value) => typeof value === 'string');
const flag = when((value) => typeof value === 'boolean');
const count = integerFrom(0);
const topicName = matching(/^[\w.-]{1,249}$/);
const uuid = matching(/^[\w-]{22}$/);
const backupId = matching(/^\d{8}T\d{6}\.\d{3}Z$/);

const log = {
  startOffset: count,
  endOffset: count,
  leaderEpoch: integerFrom(-1),
  segments: list(object({ id: uuid, startOffset: count, nextOffset: count, sizeBytes: count, sha256: text })),
};

export const INDEX_SHAPE = object({ clusterId: text, backups: list(backupId) });
export const PRUNING_SHAPE = object({ keys: list(text) });
export const CHECKPOINT_SHAPE = object({
  previousId: optional(backupId),
  startedMs: when(Number.isFinite),
  logs: map(object(log)),
});

export const BACKUP_SHAPE = object({
  id: text,
  clusterId: text,
  topics: list(
    object({
      name: topicName,
      topicId: uuid,
      role: matching(/^(?:data|schemas|history)$/),
      configs: map(text),
      inherited: optional(list(text)),
      inheritedLimits: optional(list(text)),
      partitions: list(object({ ...log, cutOffset: count })),
    }),
  ),
  offsets: list(
    object({
      group: text,
      topic: topicName,
      partition: count,
      offset: when(Number.isFinite),
      metadata: optional(text),
      isShareGroup: flag,
      states: optional(
        list(object({ firstOffset: count, lastOffset: count, deliveryState: count, deliveryCount: count })),
      ),
    }),
  ),
  groupConfigs: list(object({ group: text, configs: map(text) })),
  acls: list(
    object({
      resourceType: count,
      resourceName: text,
      patternType: count,
      principal: text,
      host: text,
      operation: count,
      permissionType: count,
    }),
  ),
  quotas: list(object({ owner: map(optional(text)), values: map(when(Number.isFinite)) })),
  users: list(text),
  delayedMessages: count,
  isSelection: flag,
  isSlice: optional(flag),
  cutAfterMs: count,
  omissions: list(text),
  truncated: optional(list(text)),
});
