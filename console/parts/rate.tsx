import { rate } from '../format/numbers.ts';

/** A rate in a table. Dims idle rows, so that active ones stand out. */
export function Rate({ perSecond }: { readonly perSecond: number | null }) {
  return perSecond ? rate(perSecond) : <span className="muted">{perSecond ?? '–'}</span>;
}
