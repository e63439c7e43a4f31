/** A parser for the Prometheus text format that follows the specification and rejects what Prometheus would reject. */

export interface MetricFamily {
  readonly type: string;
  readonly help: string;
  /** The sample values, keyed by metric name and labels exactly as they appear in the text, for example `x{a="1"}`. */
  readonly samples: ReadonlyMap<string, number>;
}

const SAMPLE =
  /^(?<name>[a-zA-Z_:][a-zA-Z0-9_:]*)(?<labels>\{(?:[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*",?)*\})? (?<value>[-+0-9.eE]+|[Nn]a[Nn]|[+-]Inf)$/;

/**
 * Parses the text and returns the metrics, keyed by metric family name. Throws on a malformed line, a duplicate family
 * or series, or a sample that has no family or does not fit its family's type.
 */
export function parsePrometheus(text: string): ReadonlyMap<string, MetricFamily> {
  const families = new Map<string, { type: string; help: string; samples: Map<string, number> }>();
  if (!text.endsWith('\n')) throw new Error('the last line does not end');
  for (const line of text.slice(0, -1).split('\n')) {
    const [, kind, name, rest] = /^# (HELP|TYPE) (\S+) (.*)$/.exec(line) ?? [];
    if (kind === 'HELP') {
      if (families.has(name!)) throw new Error(`${name} is there twice`);
      families.set(name!, { type: '', help: rest!, samples: new Map() });
    } else if (kind === 'TYPE') {
      families.get(name!)!.type = rest!;
    } else if (line !== '') {
      const { name, labels = '', value } = SAMPLE.exec(line)?.groups ?? {};
      if (name === undefined) throw new Error(`not understood: ${line}`);
      const family = families.get(name) ?? families.get(name.replace(/_(bucket|sum|count)$/, ''));
      if (family === undefined) throw new Error(`of no family: ${line}`);
      if (!fitsType(family.type, !families.has(name), name, labels)) throw new Error(`not of its type: ${line}`);
      if (family.samples.has(name + labels)) throw new Error(`reported twice: ${line}`);
      family.samples.set(name + labels, Number(value));
    }
  }
  return families;
}

function fitsType(type: string, hasSuffix: boolean, name: string, labels: string): boolean {
  const hasQuantile = /[{,]quantile=/.test(labels);
  const hasBound = /[{,]le=/.test(labels);
  if (type === 'histogram') return hasSuffix && !hasQuantile && hasBound === name.endsWith('_bucket');
  if (type === 'summary') return hasSuffix !== hasQuantile && !hasBound;
  return !hasSuffix && (type === 'untyped' || !(hasQuantile || hasBound));
}
