import type { Broker, BrokerOptions } from '../../harness/broker.ts';

/** The process that is measured: a broker, or a program that embeds one. */
export type Subject = Pick<Broker, 'address' | 'pid' | 'log' | 'close'>;

/** May resolve with a note for the report. */
export type Load<S = Broker> = (broker: S) => Promise<unknown>;

/** Each case gets a new broker. */
export interface Case<S = Broker> {
  readonly name: string;
  readonly broker?: BrokerOptions;
  /** Default: 500 MB. */
  readonly memoryLimitMb?: number | undefined;
  /** Runs before the healthy client starts. */
  readonly prepare?: Load<S>;
  /** One load, or named loads that are measured in sequence. */
  readonly run: Load<S> | Record<string, Load<S>>;
}
