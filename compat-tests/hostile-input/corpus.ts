export { decodeResponse } from '../../protocol/frames.ts';
export { JSON_SHAPES, longName, PATTERNS, SCHEMAS } from '../../test/fuzz/corpus/hostile.ts';
export { CONVERSATIONS, SOCKETS } from '../../test/fuzz/corpus/http.ts';
export { jsonVariants, requestVariants } from '../../test/fuzz/variants.ts';
