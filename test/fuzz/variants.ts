/**
 * Derives malicious variants from a valid request body. Each variant changes only one field, so that the rest of the
 * body still passes validation.
 */

import { buildBatch } from '../../protocol/records/builder.ts';
import { type Fields, inVersions, type Message, versionRange } from '../../protocol/schema/table.ts';
import { seededRandom } from '../../src/common/platform/random.ts';
import { bodyOf, type KnownValues, type Values } from './bodies.ts';
import { COLLIDING_LENGTH, JSON_SHAPES, longName, MAX_HASHED_LENGTH, PATTERNS } from './corpus/hostile.ts';
import { fitting, fittingOfApi, HARMLESS_BY_API, type Scene, WAITS } from './corpus/requests.ts';
import { FuzzRandom } from './support.ts';

export interface Sizes {
  readonly longNames: number;
  /** The maximum number of consecutive requests that are sent for one variant. */
  readonly requests: number;
  readonly entries: number;
  readonly jsonBytes: number;
}

/**
 * The sizes used for fuzzing. They produce enough long names for `collision-watch.mjs` to detect hash collisions, but
 * are small enough to allow many rounds.
 */
export const FUZZ_SIZES: Sizes = { longNames: 20, requests: 20, entries: 100, jsonBytes: 300_000 };

export interface Variant<Body> {
  readonly name: string;
  /**
   * Returns the request bodies. If there are several, they are sent as consecutive requests so that their effects
   * accumulate.
   */
  bodies(): Body[];
}

/** A path into a value. Each step is a property name, or 0 for the first element of an array. */
type Path = readonly (string | 0)[];

interface Site {
  readonly path: Path;
  readonly kind: 'string' | 'array' | 'object';
}

const PATTERN_FIELD = /regex|pattern$/i;
/** Matches the paths of properties that accept arbitrary JSON. */
const FREE_FIELD = /value\.(json|data)$|^records\.0\.value$/;
/**
 * A name length just below the limit that applies to most names, so that such names pass validation and reach the
 * request handlers.
 */
const LEGAL_LENGTH = 4000;
/** The longest valid topic name, and the longest names of topics and of anything else that reach the handlers. */
const PARENT_LENGTHS = [249, 1024, 4096];
const NAME_FIELD = /^(name|topic|topicName|resourceName|groupId|transactionalId)$/;
const PLACEHOLDER = '<placeholder>';

const FIXED_BY_API: Readonly<Record<string, Values>> = {
  ConsumerGroupHeartbeatRequest: { memberId: ['member'] },
  // Only validate the request, because creating thousands of topics takes almost a minute. The `partitions` suite
  // measures that case.
  CreateTopicsRequest: { validateOnly: [true] },
  DeleteTopicsRequest: { topicId: ['AAAAAAAAAAAAAAAAAAAAAA'] },
  CreateAclsRequest: { resourcePatternType: [3] },
};

/** A random generator that always picks the first option. In the corpus, the first option is always a valid value. */
class FirstChoice extends FuzzRandom {
  override below(): number {
    return 0;
  }

  override oneIn(): boolean {
    return false;
  }
}

/** Returns the malicious variants of a Kafka request, using the latest stable version of the request. */
export function requestVariants(request: Message, scene: Scene, sizes: Sizes) {
  const { low, high } = versionRange(request.versions);
  const version = request.latestVersionUnstable ? Math.max(low, high - 1) : high;
  const key = request.apiKey!;
  const records = [buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('v') }])];
  const byName: Values = { ...fitting(scene, () => known), ...fittingOfApi(key, scene, true), records };
  const fixed = { ...FIXED_BY_API[request.name], ...WAITS, ...HARMLESS_BY_API[key] };
  const known: KnownValues = { byName, fixed, oddness: 1, numbers: [0], strings: [scene.name], uuids: scene.topicIds };
  const random = new FirstChoice(seededRandom(1));
  const valid = bodyOf(random, request.fields, version, known);
  const present = Object.entries(byName).filter(([, [first]]) => first !== null && Object(first).length !== 0);
  const complete = bodyOf(random, request.fields, version, { ...known, byName: Object.fromEntries(present) });
  const sites = sitesOfFields(request.fields, version, []);
  return { version, valid, variants: sites.flatMap((site) => variantsAt(site, valid, complete, sizes)) };
}

/** @param complete the same value as `valid`, but with all optional properties present */
export function jsonVariants(valid: unknown, complete: unknown, sizes: Sizes): Variant<string>[] {
  return sitesOfValue(complete, []).flatMap((site) => {
    const { path } = site;
    const isFree = FREE_FIELD.test(path.join('.'));
    const shapes = Object.entries(JSON_SHAPES).filter(
      ([name]) => isFree || (path.length === 0 && name === 'long keys'),
    );
    const template = JSON.stringify(replaced(valid, complete, path, () => PLACEHOLDER));
    return [
      ...variantsAt(site, valid, complete, sizes).map(({ name, bodies }) => ({
        name,
        bodies: () => bodies().map((body) => JSON.stringify(body)),
      })),
      ...shapes.map(([name, shape]) => ({
        name: `${name} in ${nameOf(path)}`,
        bodies: () => [template.replace(`"${PLACEHOLDER}"`, () => shape(sizes.jsonBytes))],
      })),
    ];
  });
}

function sitesOfFields(fields: Fields, version: number, parent: Path): Site[] {
  return Object.entries(fields).flatMap(([name, { kind, versions, element, fields: inner }]): Site[] => {
    const path = [...parent, name];
    if (!inVersions(versions, version)) return [];
    if (kind === 'string') return [{ path, kind }];
    if (kind === 'struct') return sitesOfFields(inner!, version, path);
    if (kind !== 'array') return [];
    if (typeof element === 'object') return [{ path, kind }, ...sitesOfFields(element, version, [...path, 0])];
    return [{ path, kind }, ...(element === 'string' ? [{ path: [...path, 0], kind: element } as const] : [])];
  });
}

function sitesOfValue(value: unknown, path: Path): Site[] {
  if (typeof value === 'string') return [{ path, kind: 'string' }];
  if (typeof value !== 'object' || value === null) return [];
  if (Array.isArray(value)) {
    return value.length === 0 ? [] : [{ path, kind: 'array' }, ...sitesOfValue(value[0], [...path, 0])];
  }
  const inner = Object.entries(value).flatMap(([name, each]) => sitesOfValue(each, [...path, name]));
  return [{ path, kind: 'object' }, ...inner];
}

function variantsAt({ path, kind }: Site, valid: unknown, complete: unknown, sizes: Sizes): Variant<unknown>[] {
  const variant = (what: string, bodies: () => unknown[]) => ({ name: `${what} in ${nameOf(path)}`, bodies });
  const withValue = (at: Path, change: Change) => replaced(valid, complete, at, change);
  const times = <T>(length: number, make: (index: number) => T) => Array.from({ length }, (_, i) => make(i));
  if (kind === 'object') return [];
  if (kind === 'array') {
    const many = (count: number, make: (first: unknown, index: number) => unknown) => () => [
      withValue(path, (list, full) => times(count, (i) => make(Object(list)[0] ?? Object(full)[0], i))),
    ];
    return [
      variant('many entries', many(sizes.entries, distinct)),
      // A response may repeat the name of a parent for each of its entries.
      ...PARENT_LENGTHS.flatMap((length) => {
        const parents = namesAbove(complete, path);
        const rename = (body: unknown) =>
          parents.reduce((each, at) => replaced(each, complete, at, () => longName(0, length)), body);
        const bodies = () => many(sizes.entries, distinct)().map(rename);
        return parents.length === 0 ? [] : [variant(`many entries under names of ${length} characters`, bodies)];
      }),
      variant(
        'repeated entries',
        many(sizes.entries / 10, (first) => first),
      ),
    ];
  }
  // If the field is inside an array, one request carries all the names. Otherwise each name needs its own request.
  const array = path.lastIndexOf(0);
  const names = (count: number, length: number) => () => {
    if (array < 0) return times(Math.min(count, sizes.requests), (i) => withValue(path, () => longName(i, length)));
    const entries: Change = (list, full) =>
      times(count, (i) => replaced(Object(list)[0], Object(full)[0], path.slice(array + 1), () => longName(i, length)));
    return [withValue(path.slice(0, array), entries)];
  };
  const patterns = path.some((part) => PATTERN_FIELD.test(String(part))) ? Object.entries(PATTERNS) : [];
  return [
    variant('colliding names', names(sizes.longNames, COLLIDING_LENGTH)),
    variant('long names', names(sizes.longNames / 10, MAX_HASHED_LENGTH - 3)),
    variant('legal names', names(sizes.longNames / 2, LEGAL_LENGTH)),
    ...patterns.map(([name, pattern]) => variant(name, () => [withValue(path, () => pattern)])),
  ];
}

/** The paths of the names in the structs that contain `path`. */
function namesAbove(value: unknown, [first, ...rest]: Path): Path[] {
  if (first === undefined) return [];
  const own = Object.entries(Object(value)).filter(([key, each]) => NAME_FIELD.test(key) && typeof each === 'string');
  return [...own.map(([key]) => [key]), ...namesAbove(Object(value)[first], rest).map((path) => [first, ...path])];
}

type Change = (valid: unknown, complete: unknown) => unknown;

/** Copies `valid` with a different value at `path`. Missing parents along the path are taken from `complete`. */
function replaced(valid: unknown, complete: unknown, [first, ...rest]: Path, change: Change): unknown {
  if (first === undefined) return change(valid, complete);
  const parent = Object(typeof valid === 'object' && valid !== null ? valid : complete);
  const child = replaced(parent[first], Object(complete)[first], rest, change);
  return first === 0 ? [child] : { ...parent, [first]: child };
}

/** Makes an array entry unique by changing its first string, or its first number if it has no strings. */
function distinct(entry: unknown, index: number): unknown {
  if (typeof entry === 'number') return index;
  // A 22-character string is treated as a UUID, so its replacement must also be a valid UUID.
  if (typeof entry === 'string') return entry.length === 22 ? `${index}A`.padEnd(22, 'A') : `${entry}${index}`;
  const fields = Object.entries(Object(entry));
  const [name, value] =
    fields.find(([, each]) => typeof each === 'string') ?? fields.find(([, each]) => typeof each === 'number') ?? [];
  return name === undefined ? entry : { ...Object(entry), [name]: distinct(value, index) };
}

const nameOf = (path: Path): string => path.filter((part) => part !== 0).join('.') || 'the body';
