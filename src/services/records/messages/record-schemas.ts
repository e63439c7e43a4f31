/** JSON Schemas of a record in its JSON form. The console imports their types, so this file must import nothing. */

export const MAX_OFFSET = Number.MAX_SAFE_INTEGER;
export const MAX_INT32 = 0x7fffffff;

/** An object schema that rejects unknown properties. */
export function closedObject<const Required extends readonly string[], const Properties extends object>(
  required: Required,
  properties: Properties,
) {
  const schema = { type: 'object', properties, ...(required.length > 0 && { required }), additionalProperties: false };
  return schema as { readonly type: 'object'; readonly properties: Properties; readonly required: Required };
}

export const partition = { type: 'integer', minimum: 0, maximum: MAX_INT32, description: 'A partition' } as const;
export const timestamp = { type: 'integer', description: 'Milliseconds since the epoch' } as const;

export const valueFormat = {
  type: 'string',
  enum: ['text', 'json', 'base64'],
  default: 'text',
  description: 'How values are rendered: as text if valid UTF-8, as JSON if valid JSON, or always as base64',
} as const;

export const bytes = {
  description:
    'A string for text, {"base64": …} for binary data, {"json": …} for a value that is stored as JSON text, or null for no value',
  anyOf: [
    { type: 'string' },
    { type: 'null' },
    closedObject(['base64'], { base64: { type: 'string' } }),
    closedObject(['json'], { json: {} }),
  ],
} as const;

export const headersByKey = {
  type: 'object',
  additionalProperties: { anyOf: [...bytes.anyOf, { type: 'array', items: bytes }] },
} as const;

export const headers = {
  description:
    'The record headers: either an object that maps keys to values, or an ordered list of {key, value} objects. A key may have several values',
  anyOf: [
    headersByKey,
    {
      type: 'array',
      items: closedObject(['key'], { key: { type: 'string' }, value: bytes }),
    },
  ],
} as const;

const schedule = { type: 'integer', minimum: 0, maximum: 10 ** 15 - 1 } as const;

/** A record to produce, without its topic. */
export const record = closedObject([], {
  key: { ...bytes, description: 'The record key. Its murmur2 hash determines the partition, as in the Java client' },
  value: bytes,
  headers,
  partition,
  timestamp: { ...timestamp, minimum: 0, maximum: MAX_OFFSET },
  delayMs: { ...schedule, description: 'Delivers the record after this many milliseconds' },
  at: { ...schedule, description: 'Delivers the record at this time, in milliseconds since the epoch' },
});
