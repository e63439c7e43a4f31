/** Implements AlterClientQuotas, with the same validation as Kafka's `ClientQuotaControlManager`. */

import { KafkaError } from '../../../../protocol/errors.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { AlteredQuotas, QuotaAlteration } from '../controller-requests.ts';
import { type QuotaEntity, QuotaEntityType, quotaEntityParts, quotaKey } from '../image/client-quotas.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { checkUserRecords, type Decision, RecordWriter } from './decision.ts';

const INT_MAX = 2 ** 31 - 1;
const LONG_MAX = 2 ** 63;
/** The rounding error allowed when checking that a quota is a whole number. */
const TOLERANCE = 1e-6;

type QuotaType = 'DOUBLE' | 'INT' | 'LONG';

const USER_AND_CLIENT_QUOTAS: Readonly<Record<string, QuotaType>> = {
  producer_byte_rate: 'LONG',
  consumer_byte_rate: 'LONG',
  request_percentage: 'DOUBLE',
  controller_mutation_rate: 'DOUBLE',
};
const IP_QUOTAS: Readonly<Record<string, QuotaType>> = { connection_creation_rate: 'INT' };

interface QuotaAlterations {
  readonly alterations: readonly QuotaAlteration[];
  /** The names of `ip` quota entities that are neither IP addresses nor resolvable host names. */
  readonly unknownHosts: ReadonlySet<string>;
  readonly validateOnly: boolean;
}

export function alterClientQuotas(
  state: MetadataImage,
  { alterations, unknownHosts, validateOnly }: QuotaAlterations,
): Decision<AlteredQuotas[]> {
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  const responses = new Map<string, AlteredQuotas>();

  for (const { entity, ops } of alterations) {
    const key = quotaKey(entity);
    const hasKeyTwice = new Set(ops.map((op) => op.key)).size < ops.length;
    // As in Kafka, if an entity occurs twice, its first change is applied, but the response reports a duplicate error.
    if (responses.has(key) || hasKeyTwice) {
      const error = new KafkaError(
        'INVALID_REQUEST',
        `The request names the quota entity (${described(entity)}), or one of its quotas, more than once. List each once.`,
      );
      responses.set(key, { entity, error });
      continue;
    }

    // A stored quota can always be removed, even if its entity would be rejected today.
    const current = state.clientQuotas.get(key)?.values;
    const isRemoval = current !== undefined && ops.every(({ value }) => value === null);
    const error = isRemoval ? undefined : invalidAlteration(entity, ops, unknownHosts);
    responses.set(key, { entity, error: error === undefined ? null : new KafkaError('INVALID_REQUEST', error) });
    if (error !== undefined) continue;

    for (const { key: quota, value } of ops) {
      const before = current?.get(quota);
      if (value === null ? before === undefined : Object.is(before, value)) continue;
      records.push(
        writer.write('ClientQuotaRecord', {
          entity: quotaEntityParts(entity),
          key: quota,
          ...(value === null ? { remove: true } : { value }),
        }),
      );
      checkUserRecords(records);
    }
  }

  return { records: validateOnly ? [] : records, response: [...responses.values()] };
}

/** Why a stored quota cannot be applied, or undefined if it can. Older Kafka releases accepted more values. */
export function unusableQuotaReason(entity: QuotaEntity, key: string, value: number): string | undefined {
  return invalidAlteration(entity, [{ key, value }], new Set());
}

function invalidAlteration(
  entity: QuotaEntity,
  ops: QuotaAlteration['ops'],
  unknownHosts: ReadonlySet<string>,
): string | undefined {
  if (entity.size === 0) return 'The quota entity is empty. Name a user, a client-id or an ip.';
  for (const [type, name] of entity) {
    if (!Object.values<string>(QuotaEntityType).includes(type)) {
      return `'${abridged(type)}' is not a quota entity type. Use user, client-id or ip.`;
    }
    if (name === '') return `The ${type} of the quota entity is an empty string. Give a name, or null for the default.`;
  }
  const ip = entity.get(QuotaEntityType.IP);
  if (ip !== undefined && entity.size > 1) {
    return `The quota entity (${described(entity)}) mixes ip with another type. Set ip quotas separately.`;
  }
  if (typeof ip === 'string' && unknownHosts.has(ip)) {
    return (
      `The host '${abridged(ip)}' of the quota entity was not found. ` +
      'Use an IP address, or a name that the controller can resolve.'
    );
  }
  const types = ip === undefined ? USER_AND_CLIENT_QUOTAS : IP_QUOTAS;
  for (const { key, value } of ops) {
    const error = value === null ? undefined : invalidValue(types, key, value);
    if (error !== undefined) return error;
  }
  return undefined;
}

function invalidValue(types: Readonly<Record<string, QuotaType>>, key: string, value: number): string | undefined {
  if (!Object.hasOwn(types, key)) {
    return `This entity has no quota '${abridged(key)}'. Use one of ${Object.keys(types).join(', ')}.`;
  }
  if (!Number.isFinite(value) || value <= 0) {
    return `${key}=${value} is not allowed. Use a positive, finite number, or remove the quota.`;
  }
  switch (types[key]!) {
    case 'DOUBLE':
      return undefined;
    case 'INT':
      if (value > INT_MAX) return `${key}=${value} is not allowed. Use at most ${INT_MAX}.`;
      break;
    case 'LONG':
      if (value > LONG_MAX) return `${key}=${value} is not allowed. Use a number below 2^63.`;
  }
  return value % 1 > TOLERANCE ? `${key}=${value} is not allowed. Use a whole number.` : undefined;
}

function described(entity: QuotaEntity): string {
  return abridged(Array.from(entity, ([type, name]) => `${type}=${name ?? '<default>'}`).join(', '));
}
