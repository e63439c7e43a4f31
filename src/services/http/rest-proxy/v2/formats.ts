/** The REST Proxy's embedded formats, which define how keys and values are represented in JSON. */

import { abridged } from '../../../../common/text/wording.ts';
import type { IsKept } from '../../../records/json/json-text.ts';
import type { JsonValue } from '../../../records/json/json-values.ts';
import type { Format } from '../../../records/messages/rest-proxy-records.ts';
import { RestError } from '../rest-error.ts';
import { RestCode } from './rest-error.ts';

/** The content type of responses that do not contain records. */
export const V2_TYPE = 'application/vnd.kafka.v2+json';

const CONTENT_TYPE = /^application\/vnd\.kafka\.(?:([a-z]+)\.)?v[12]\+json$|^application\/(?:vnd\.kafka\+)?json$/;

/** Extracts the embedded format from a Content-Type. Defaults to binary, as in the REST Proxy. */
export function formatOf(contentType: string | undefined): Format {
  const bare = (contentType ?? '').split(';')[0]!.trim().toLowerCase();
  const match = CONTENT_TYPE.exec(bare);
  if (match === null) {
    throw new RestError(
      RestCode.UNSUPPORTED_MEDIA_TYPE,
      `cannot read Content-Type ${abridged(bare)}; use application/vnd.kafka.json.v2+json or application/vnd.kafka.binary.v2+json`,
    );
  }
  return toFormat(match[1] ?? 'binary');
}

export function toFormat(name: string): Format {
  if (name === 'binary' || name === 'json') return name;
  throw new RestError(
    RestCode.UNSUPPORTED_MEDIA_TYPE,
    `format ${name} needs a schema registry, which this REST Proxy does not support: use binary or json`,
  );
}

export function contentTypeOf(format: Format): string {
  return `application/vnd.kafka.${format}.v2+json`;
}

/** Matches the paths of the keys and values in a produce request, so that the parser keeps them as raw JSON text. */
export const isRecordData: IsKept = ([list, , part]) => list === 'records' && (part === 'key' || part === 'value');

/** Converts a key or value from its REST Proxy format to the representation used by Samsa's native HTTP API. */
export function toJsonValue(value: unknown, format: Format, what: string): JsonValue {
  if (value === undefined || value === null) return null;
  if (format === 'json') return { json: value };
  if (typeof value === 'string') return { base64: value };
  throw new RestError(RestCode.UNPROCESSABLE, `${what} is not base64; use the json format to send JSON`);
}
