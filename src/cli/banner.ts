/** The startup banner that `samsa start` prints instead of INFO log lines when it runs in a terminal. */
import { resolve } from 'node:path';
import { styleText } from 'node:util';
import packageJson from '../../package.json' with { type: 'json' };
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { isDurableBroker } from '../common/config/durability.ts';
import { runnable } from '../common/text/advice.ts';

/**
 * The log level used in a terminal. It is only a default, so `--set samsa.log.level=info` restores the INFO log lines.
 */
export const TERMINAL_LOG_LEVEL = 'samsa.log.level=warn';

export const NOT_FLUSHING = 'a power failure can lose acknowledged records';

export interface Terminal {
  readonly isTTY?: boolean;
  hasColors?(): boolean;
  write?(text: string): unknown;
}

export interface StartupInfo {
  readonly config: BrokerConfig;
  readonly readyMs: number;
  /** The address of each broker, in `host:port` form. */
  readonly addresses: readonly string[];
  readonly httpUrl: string | undefined;
  /** The address that other machines pass to `--join`. */
  readonly joinAddress?: string | undefined;
  readonly env: NodeJS.ProcessEnv;
}

export function printBanner(stdout: Terminal, started: StartupInfo): void {
  if (stdout.isTTY !== true) return;
  const style = (format: 'bold' | 'cyan' | 'dim', text: string): string =>
    stdout.hasColors?.() === true ? styleText(format, text, { validateStream: false }) : text;
  const lines = [
    `${style('bold', `Samsa ${packageJson.version}`)} ready in ${started.readyMs} ms`,
    '',
    ...rowsOf(started).map(([label, value]) => `${label.padEnd(12)}${style('cyan', value)}`),
    '',
    style('dim', 'Press Ctrl-C to stop. For the full log, add --set samsa.log.level=info.'),
  ];
  stdout.write?.(`\n${lines.map((line) => `  ${line}`.trimEnd()).join('\n')}\n\n`);
}

export function printShutdown(stdout: Terminal): void {
  if (stdout.isTTY === true) stdout.write?.('\n  Shutting down gracefully. Press Ctrl-C again to exit immediately.\n');
}

function rowsOf({ config, addresses, httpUrl, joinAddress, env }: StartupInfo): [label: string, value: string][] {
  const data = config.logDirs.map((directory) => resolve(directory)).join(', ');
  if (!config.roles.broker) {
    const { host, port } = config.controllerEndpoints[0]!;
    return [
      ['Controller', `${host}:${port}`],
      ['HTTP', httpUrl ?? 'off'],
      ['Data', data],
    ];
  }
  const hasConsole = httpUrl === undefined || config.httpConsole !== 'off';
  const rows: [string, string | undefined][] = [
    ['Kafka', addresses.join()],
    [hasConsole ? 'Console' : 'HTTP API', httpUrl ?? 'off (enable it with --http-port PORT)'],
    ['Data', data],
    ['Flushing', isDurableBroker(config.settings.originals) ? undefined : `off: ${NOT_FLUSHING}`],
    ['Join with', joinAddress && `--join ${joinAddress}`],
    ['Try', runnable('samsa topic create orders', { env, address: addresses[0] })],
  ];
  return rows.flatMap(([label, value]) => (value === undefined ? [] : [[label, value]]));
}
