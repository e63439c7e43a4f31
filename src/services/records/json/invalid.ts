/** Converts validation errors to messages that name the invalid property and explain how to fix it. */

import type { ErrorObject } from 'ajv';
import { KafkaError } from '../../../../protocol/errors.ts';
import { closestName } from '../../../common/text/closest-name.ts';
import { abridged } from '../../../common/text/wording.ts';

interface Schema {
  /** Declared for compatibility with Ajv's type. */
  readonly $async?: boolean;
  readonly properties?: Readonly<Record<string, unknown>>;
  readonly description?: string;
  readonly examples?: readonly unknown[];
}

const MAX_SHOWN = 60;

/**
 * Builds an INVALID_REQUEST error from Ajv's errors. Ajv must run with the `verbose` option.
 * @param whole what the message calls the validated input, such as `the body`
 * @param member what the message calls a field of that input, such as `property`
 */
export function invalid(
  errors: readonly ErrorObject[] | null | undefined,
  whole: string,
  member = 'property',
): KafkaError {
  // For `anyOf`, the last error describes the value that matched no alternative.
  const error = errors?.at(-1);
  return new KafkaError(
    'INVALID_REQUEST',
    error === undefined ? `${whole} is not valid` : sentence(error, whole, member),
  );
}

function sentence(error: ErrorObject, whole: string, member: string): string {
  const { keyword, params, message, data } = error;
  const schema: Schema = error.parentSchema ?? {};
  const place = placeOf(error.instancePath, whole);
  switch (keyword) {
    case 'additionalProperties': {
      const names = Object.keys(schema.properties ?? {});
      const given = String(params.additionalProperty);
      const close = closestName(given, names);
      const hint = close === undefined ? `it may have ${names.join(', ')}` : `did you mean ${close}?`;
      return `${place} has no ${member} ${shown(given)}; ${hint}`;
    }
    case 'required':
      return `${place} is missing the required ${member} ${params.missingProperty}${exampleIn(schema)}`;
    case 'enum':
      return `${place} must be one of ${params.allowedValues.join(', ')}, not ${shown(data)}`;
    case 'anyOf':
    case 'pattern':
      return `${place} is ${shown(data)}, which is not valid. ${schema.description ?? message}.`;
    case 'type':
      if (data === null && error.instancePath === '') return `${whole} is missing${exampleIn(schema)}`;
      return `${place} must be of type ${[params.type].flat().join(' or ')}, not ${shown(data)}`;
    default:
      return `${place} ${message}${typeof data === 'object' ? '' : `, not ${shown(data)}`}`;
  }
}

function exampleIn({ examples: [example] = [] }: Schema): string {
  return example === undefined ? '' : `; for example ${JSON.stringify(example)}`;
}

/** Converts a JSON pointer to a readable property path. For example, `/records/0/key` becomes `records[0].key`. */
function placeOf(pointer: string, whole: string): string {
  if (pointer === '') return whole;
  const names = pointer.slice(1).split('/');
  return names
    .map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'))
    .map((name, at) => (/^\d+$/.test(name) ? `[${name}]` : at === 0 ? name : `.${name}`))
    .join('');
}

function shown(value: unknown): string {
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object' && value !== null) return 'an object';
  if (typeof value !== 'string') return String(value);
  return JSON.stringify(abridged(value, MAX_SHOWN));
}
