export { decodeResponse } from '../../../protocol/frames.ts';
export { SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
export { ARCHIVES, editBackup } from '../../../test/fuzz/corpus/archives.ts';
export { JSON_SHAPES, longName, PATTERNS, SCHEMAS } from '../../../test/fuzz/corpus/hostile.ts';
export { SOCKETS } from '../../../test/fuzz/corpus/http.ts';
export {
  API_PATHS,
  matches,
  nameOf,
  operationOf,
  pathOf,
  routesOf,
  validRequests,
} from '../../../test/fuzz/corpus/routes.ts';
export { expandingBatch, SOURCES, startSource } from '../../../test/fuzz/corpus/sources.ts';
export { jsonVariants, requestVariants } from '../../../test/fuzz/variants.ts';
