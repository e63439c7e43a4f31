import { OFFSET_SPECS, type OffsetSpec, parseOffsetSpec } from '../../client/offset-spec.ts';
import { UsageError } from './session.ts';

/** Parses the start offset argument of a command. */
export function parseOffset(text: string, nowMs = Date.now()): OffsetSpec {
  const spec = parseOffsetSpec(text, nowMs);
  if (spec === undefined) throw new UsageError(`'${text}' is not a valid offset: ${OFFSET_SPECS}`);
  return spec;
}
