import type { BrokerReports, ReportName } from '../../../protocol/samsa/broker-reports.ts';

/** The reports that DescribeBrokerStatus returns. Each is computed only when a request names it. */
export class StatusReports {
  readonly #providers = new Map<ReportName, () => BrokerReports[ReportName]>();

  /** Replaces any earlier provider of the report. */
  provide<Name extends ReportName>(name: Name, read: () => BrokerReports[Name]): void {
    this.#providers.set(name, read);
  }

  read(names: readonly string[]): Partial<BrokerReports> {
    const requested = [...this.#providers].filter(([name]) => names.includes(name));
    return Object.fromEntries(requested.map(([name, read]) => [name, read()]));
  }
}
