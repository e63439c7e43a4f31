import { type ApplicationFinding, findingKey, mergeFindings } from '../../../protocol/samsa/diagnostics.ts';
import { recent } from './collectors/recent.ts';
import type { Detection } from './detectors/detector.ts';

const MAX_FINDINGS = 1000;
/** A finding that returns after this long counts as a new one. */
const FORGET_MS = 5 * 60_000;

/** Remembers findings, so that each is logged once and tests can see those that have cleared. */
export class FindingLog {
  readonly #seen = recent<string, { readonly worst: ApplicationFinding; readonly lastMs: number }>(MAX_FINDINGS);

  /**
   * Adds `sinceMs` to the current findings.
   * @param onNew called for a finding that is new, or has become a warning
   */
  record(
    current: readonly Detection[],
    nowMs: number,
    onNew: (finding: ApplicationFinding) => void,
  ): ApplicationFinding[] {
    return current.map((found) => {
      const key = findingKey(found);
      const seen = this.#seen.get(key);
      const known = seen !== undefined && nowMs - seen.lastMs < FORGET_MS ? seen.worst : undefined;
      const finding = { ...found, sinceMs: known?.sinceMs ?? nowMs };
      const worst = known?.status === 'warning' && finding.status === 'note' ? known : finding;
      this.#seen.set(key, { worst, lastMs: nowMs });
      if (known?.status !== worst.status) onNew(finding);
      return finding;
    });
  }

  /** Everything that has been recorded, including findings that have cleared. */
  all(): ApplicationFinding[] {
    return mergeFindings([...this.#seen.values()].map(({ worst }) => worst).reverse());
  }

  clear(): void {
    this.#seen.clear();
  }
}
