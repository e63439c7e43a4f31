/** Finds the distinct API calls of an input, each of which may be made by different code (ADR 0141). */
import { someOf } from '../../common/text/wording.ts';
import { fieldsOf, type Item } from '../outputs/item.ts';
import { segmentsOf } from '../outputs/scope.ts';
import { isWrite } from '../run/http-api.ts';

/** An input that calls one route more often probably does so in a loop, and each further call would cost five runs. */
const MAX_CALLS_PER_ROUTE = 3;
/** If an ID is mistaken for a name, every input has routes of its own. This limits the plan in that case. */
const MAX_CALLS = 10;

export interface DistinctCall {
  /** The method and the path without its IDs, such as `PUT /orders/*`. */
  readonly route: string;
  /** Which call to that route it is, counting from 1. */
  readonly occurrence: number;
  readonly isWrite: boolean;
}

/** The calls to one API in a run without faults. Each is a line such as `PUT /orders/7?draft=true`. */
export interface CallLog {
  readonly all: readonly string[];
  /** Excludes the calls during startup and shutdown. */
  readonly ofInput: readonly string[];
  /** The number of records and requests that caused `ofInput`. */
  readonly inputCount: number;
}

export interface CallProfile {
  /** In the order in which they first occur. */
  readonly calls: readonly DistinctCall[];
  /** The path segments that are not IDs. */
  readonly routeNames: readonly string[];
  /** Describes the calls that get no fault. */
  readonly unreachedCalls: readonly string[];
}

export function routeOf(line: string, routeNames: readonly string[]): string {
  const [method] = line.split(' ');
  const segments = segmentsOf({ key: line })
    .slice(1)
    .map((segment) => (routeNames.includes(segment) ? segment : '*'));
  return `${method} /${segments.join('/')}`;
}

export function profileCalls(first: CallLog, second: CallLog, input: readonly Item[]): CallProfile {
  const inputValues = new Set(input.flatMap(fieldsOf).map(([, json]) => json.replaceAll('"', '')));
  const earlierNames = namesIn(first.all, inputValues);
  const routeNames = [...namesIn(second.all, inputValues)].filter((name) => earlierNames.has(name));

  const byRoute = (lines: readonly string[]) => Map.groupBy(lines, (line) => routeOf(line, routeNames));
  const earlierRoutes = byRoute(first.ofInput);
  const routes = byRoute(second.ofInput);
  const calls: DistinctCall[] = [];
  const unreachedCalls: string[] = [];

  for (const route of byRoute(second.all).keys()) {
    const lines = routes.get(route);
    if (lines === undefined || !earlierRoutes.has(route)) {
      unreachedCalls.push(`${route} (it is not called while input is processed, or not in every run)`);
      continue;
    }

    const perInput = Math.ceil(lines.length / Math.max(1, second.inputCount));
    for (let occurrence = 1; occurrence <= Math.min(perInput, MAX_CALLS_PER_ROUTE); occurrence++) {
      calls.push({ route, occurrence, isWrite: isWrite(route) });
    }
    if (perInput > MAX_CALLS_PER_ROUTE) {
      unreachedCalls.push(`${route} after its first ${MAX_CALLS_PER_ROUTE} calls (use --replay with a later call)`);
    }
  }

  const omittedRoutes = new Set(calls.splice(MAX_CALLS).map(({ route }) => route));
  if (omittedRoutes.size > 0) {
    const advice = `only ${MAX_CALLS} distinct calls get faults; move their input to the front`;
    unreachedCalls.push(`${someOf(omittedRoutes, 3)} (${advice})`);
  }

  return { calls, routeNames, unreachedCalls };
}

/** Counts from 1. After the last distinct call, the numbers continue with the calls of the next input. */
export function nthCall(calls: readonly DistinctCall[], nth: number): DistinctCall | undefined {
  const call = calls[(nth - 1) % calls.length];
  if (call === undefined) {
    return undefined;
  }

  const earlierInputs = Math.floor((nth - 1) / calls.length);
  const perInput = calls.filter(({ route }) => route === call.route).length;
  return { ...call, occurrence: call.occurrence + earlierInputs * perInput };
}

/**
 * A segment is an ID if it has a digit, or if it comes from the input and follows the name of a collection. So `ada` in
 * `/customers/ada` is one, but `refund` in `/orders/7/refund` is not, even if the input has that word.
 */
function namesIn(lines: readonly string[], inputValues: ReadonlySet<string>): Set<string> {
  const names = new Set<string>();

  for (const line of lines) {
    let followsName = false;
    for (const segment of segmentsOf({ key: line }).slice(1)) {
      const isPrefix = /^(api|v\d+)$/.test(segment);
      const isId: boolean = /\d/.test(segment) || (followsName && inputValues.has(segment));
      if (isPrefix || !isId) {
        names.add(segment);
      }
      followsName = !isPrefix && !isId;
    }
  }

  return names;
}
