import type { Clock } from '../../common/platform/clock.ts';

/** The flags of `samsa chaos`. Times are in milliseconds. */
export interface ChaosFlags {
  readonly init?: string;
  readonly port?: number;
  readonly set?: readonly string[];
  readonly brokers?: number;
  readonly exactlyOnce?: boolean;
  readonly output?: readonly string[];
  readonly ignore?: readonly string[];
  readonly check?: string;
  readonly before?: string;
  readonly runs?: number;
  readonly replay?: string;
  readonly keepGoing?: boolean;
  readonly settle?: number;
  readonly timeout?: number;
  readonly json?: boolean;
  readonly junit?: string;
  readonly verbose?: boolean;
}

/** What all runs share. */
export interface Setup {
  readonly command: readonly string[];
  readonly flags: ChaosFlags;
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  readonly settleMs: number;
  readonly timeoutMs: number;
  /** Receives the output of the application and of the shell commands. */
  readonly onOutput: (text: string) => void;
}

/** The application cannot be tested. The message says why, and what to do. */
export class UntestableError extends Error {
  override readonly name = 'UntestableError';
  readonly code = 'UNTESTABLE';
  /** The last lines that the application or a shell command printed. */
  readonly log: readonly string[];

  constructor(message: string, log: readonly string[] = []) {
    super(message);
    this.log = log;
  }
}
