import { type ApplicationFinding, type FindingCode, mergeFindings } from '../../protocol/samsa/diagnostics.ts';
import { isOrdinary } from '../../protocol/samsa/finding-codes.ts';
import type { Detection } from '../broker/diagnostics/detectors/detector.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { ConsumedMessage } from '../client/consume/consumed-message.ts';
import { sleep, waitAtMost } from '../common/async/sleep.ts';
import { withRunnableCommands } from '../common/text/advice.ts';
import { codedError } from '../common/text/coded-errors.ts';
import {
  appendLines,
  FINAL_CODES,
  listFindings,
  malformedRecord,
  rangeAround,
  withMalformedRecord,
} from './findings.ts';
import type { SharedParts } from './shared-parts.ts';

/** Guards a failed wait against a broker that is killed while it looks for findings. */
const EXPLAIN_TIMEOUT_MS = 5_000;
/** Longer than a record or a transaction marker that is already on its way takes to arrive. */
const IN_FLIGHT_MS = 500;

interface Target {
  readonly addresses: readonly string[];
  consume(topic: string, range: ReturnType<typeof rangeAround>): Promise<ConsumedMessage[]>;
}

/** Collects the findings of all brokers of an embedded target. */
export class TestFindings {
  readonly #target: Target;
  readonly #parts: SharedParts;
  readonly #brokers: () => Broker[];

  constructor(target: Target, parts: SharedParts, brokers: () => Broker[]) {
    this.#target = target;
    this.#parts = parts;
    this.#brokers = brokers;
  }

  async list(cleared: boolean): Promise<ApplicationFinding[]> {
    const current = await Promise.all(this.#brokers().map(({ diagnostics }) => diagnostics.findings()));
    return this.#runnable(cleared ? this.#parts.diagnostics.findings.all() : mergeFindings(current.flat()));
  }

  async assertNone(ignore: readonly FindingCode[], strict: boolean): Promise<void> {
    const counts = ({ status, code }: Detection): boolean =>
      (strict || status === 'warning') && !ignore.includes(code) && !isOrdinary(code);
    const unresolved = async () =>
      (await this.#suspicions()).filter((each) => FINAL_CODES.has(each.code) && counts(each));
    const recorded = (await this.list(true)).filter(counts);
    const final =
      (await unresolved()).length === 0 ? [] : await sleep(this.#parts.wallClock, IN_FLIGHT_MS).then(unresolved);
    const mistakes = mergeFindings([...final, ...recorded]);
    if (mistakes.length > 0) {
      throw codedError(
        'FINDINGS',
        ['the broker has found mistakes in the application', ...listFindings(mistakes, 20)].join('\n'),
      );
    }
  }

  async #suspicions(): Promise<Detection[]> {
    const found = await Promise.all(this.#brokers().map(({ diagnostics }) => diagnostics.suspicions()));
    // If the group or its records have been deleted, a finding stands as it is.
    const examined = found.flat().map((finding) => this.#withRecords(finding).catch(() => finding));
    return this.#runnable(mergeFindings(await Promise.all(examined)));
  }

  async #withRecords(finding: Detection): Promise<Detection> {
    for (const stop of finding.stops ?? []) {
      const malformed = malformedRecord(finding, stop, await this.#target.consume(stop.topic, rangeAround(stop)));
      if (malformed !== undefined) return withMalformedRecord(finding, stop, malformed);
    }
    return finding;
  }

  #runnable<F extends Detection>(findings: readonly F[]): F[] {
    const invocation = { env: process.env, address: this.#target.addresses[0] };
    return findings.map((each) => withRunnableCommands(each, invocation));
  }

  /** Adds the findings, and the lines of `more`, to the error of a wait that has timed out. */
  async explain(failure: unknown, more: () => Promise<string[]>): Promise<void> {
    const explaining = Promise.allSettled(
      // The wait's own error matters more than a failure to explain it.
      [this.#suspicions().then((found) => listFindings(found)), more()].map(async (lines) =>
        appendLines(failure, await lines),
      ),
    );
    await waitAtMost(this.#parts.wallClock, EXPLAIN_TIMEOUT_MS, explaining);
  }
}
