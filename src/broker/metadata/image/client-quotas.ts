/**
 * Client quotas (KIP-546): limits per user, client ID, user and client ID pair, or IP address. A null name denotes the
 * default entity of a type.
 */

import { QuotaMatchType } from '../../../../protocol/constants.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { RecordOf } from './records.ts';

export const QuotaEntityType = { USER: 'user', CLIENT_ID: 'client-id', IP: 'ip' } as const;

/** Maps each entity type to an entity name. A null name stands for the default entity of that type. */
export type QuotaEntity = ReadonlyMap<string, string | null>;

export interface ClientQuotas {
  readonly entity: QuotaEntity;
  /** The quota values, keyed by quota name. This map is never empty. */
  readonly values: ReadonlyMap<string, number>;
}

/** Converts an entity from the list form used in messages and records. If a type occurs twice, the last name wins. */
export function quotaEntity(
  parts: readonly { readonly entityType: string; readonly entityName: string | null }[],
): QuotaEntity {
  return new Map(parts.map(({ entityType, entityName }) => [entityType, entityName]));
}

export function quotaEntityParts(entity: QuotaEntity): { entityType: string; entityName: string | null }[] {
  return Array.from(entity, ([entityType, entityName]) => ({ entityType, entityName }));
}

/** A map key that uniquely identifies a quota entity. */
export function quotaKey(entity: QuotaEntity): string {
  return textKey(JSON.stringify([...entity].sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** Applies a ClientQuotaRecord to an entity's quotas. Returns undefined if the entity has no quotas left. */
export function replayClientQuota(
  before: ClientQuotas | undefined,
  { value: { entity, key, value, remove } }: RecordOf<'ClientQuotaRecord'>,
): ClientQuotas | undefined {
  const values = new Map(before?.values);
  if (remove) values.delete(key);
  else values.set(key, value);
  return values.size === 0 ? undefined : { entity: before?.entity ?? quotaEntity(entity), values };
}

export interface QuotaFilter {
  readonly components: readonly {
    readonly entityType: string;
    readonly matchType: number;
    readonly match: string | null;
  }[];
  /** Whether to exclude entities that include an entity type that the filter does not mention. */
  readonly strict: boolean;
}

/**
 * The result of DescribeClientQuotas (`ClientQuotasImage.describe`). Throws `KafkaError` INVALID_REQUEST or
 * UNSUPPORTED_VERSION for an invalid filter.
 */
export function matchingQuotas(quotas: Iterable<ClientQuotas>, { components, strict }: QuotaFilter): ClientQuotas[] {
  /** The requested name for each entity type; undefined matches any name. */
  const wanted = new Map<string, string | null | undefined>();
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') throw invalid('The quota filter has an empty entity type. Use user, client-id or ip.');
    if (wanted.has(entityType)) {
      throw invalid(`The quota filter has two components for ${entityType}. Keep one.`);
    }
    if (!Object.values<string>(QuotaEntityType).includes(entityType)) {
      throw new KafkaError(
        'UNSUPPORTED_VERSION',
        `'${abridged(entityType)}' is not a quota entity type. Use user, client-id or ip.`,
      );
    }
    wanted.set(entityType, wantedName(matchType, match));
  }
  if (wanted.has(QuotaEntityType.IP) && wanted.size > 1) {
    throw invalid('The quota filter mixes ip with another entity type. Describe ip quotas separately.');
  }
  return [...quotas].filter(({ entity }) => {
    if (strict && entity.size !== wanted.size) return false;
    for (const [type, name] of wanted) {
      if (!entity.has(type) || (name !== undefined && entity.get(type) !== name)) return false;
    }
    return true;
  });
}

function wantedName(matchType: number, match: string | null): string | null | undefined {
  switch (matchType) {
    case QuotaMatchType.EXACT:
      if (match === null) {
        throw invalid('The quota filter asks for an exact match without a name. Give the name to match.');
      }
      return match;
    case QuotaMatchType.DEFAULT:
      if (match !== null) {
        throw invalid(
          `The quota filter asks for the default entity, but also names '${abridged(match)}'. Omit the name.`,
        );
      }
      return null;
    case QuotaMatchType.SPECIFIED:
      if (match !== null) {
        throw invalid(
          `The quota filter asks for all named entities, but also names '${abridged(match)}'. Omit the name.`,
        );
      }
      return undefined;
    default:
      throw invalid(
        `${matchType} is not a match type of quota filters. Use 0 (exact name), 1 (default) or 2 (any name).`,
      );
  }
}

function invalid(message: string): KafkaError {
  return new KafkaError('INVALID_REQUEST', message);
}
