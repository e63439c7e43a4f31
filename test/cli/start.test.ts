import { EventEmitter, once } from 'node:events';
import { resolve } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { ListenError } from '../../src/broker/network/server.ts';
import { ExitCode } from '../../src/cli/exit-code.ts';
import { type RunningBroker, type StartOptions, start } from '../../src/cli/start.ts';
import type { Logger } from '../../src/common/platform/logging/logger.ts';

class Signals extends EventEmitter {
  readonly exits: number[] = [];
  exit(code: number): void {
    this.exits.push(code);
  }
}

interface Line {
  readonly level: string;
  readonly fields: object;
  readonly message: string;
}

/** Runs `start` with a fake broker and captures its output. */
function harness(options: Partial<StartOptions> = {}) {
  const lines: Line[] = [];
  const errors: string[] = [];
  const signals = new Signals();
  const log = (level: string) => (fields: object, message: string) => {
    lines.push({ level, fields, message });
    if (message.startsWith('ready')) signals.emit('ready');
  };
  const logger: Logger = {
    debug: log('debug'),
    info: log('info'),
    warn: log('warn'),
    error: log('error'),
    child: () => logger,
  };
  const exitCode = start({
    env: {},
    startedMs: 0,
    stdout: {},
    stderr: { write: (text) => errors.push(text) },
    signals,
    createLogger: async () => logger,
    run: async () => broker(),
    ...options,
  });
  return { lines, errors, signals, exitCode, isReady: new Promise((resolve) => signals.once('ready', resolve)) };
}

function broker(stop: () => Promise<void> = async () => {}): RunningBroker {
  const listener = { securityProtocol: 'PLAINTEXT' } as const;
  return {
    boundListeners: [
      { ...listener, name: 'PLAINTEXT', host: 'localhost', port: 40_001 },
      { ...listener, name: 'V6', host: '::1', port: 40_002 },
    ],
    stop,
    whyNotReady: () => undefined,
    watchEventLoop() {},
  };
}

describe('samsa start', () => {
  test('logs startup time and listeners, shuts down on a signal, and exits with code 0', async () => {
    let stops = 0;
    const { lines, signals, exitCode, isReady } = harness({ run: async () => broker(async () => void stops++) });
    await isReady;
    const [ready, hint] = lines.map(({ message }) => message);
    expect(ready).toMatch(/^ready after \d+\.\d\d s on PLAINTEXT:\/\/localhost:40001, V6:\/\/\[::1\]:40002$/);
    expect(hint).toMatch(/^no console .* turn them on with --http-port 8082$/);
    signals.emit('SIGTERM');
    expect(await exitCode).toBe(ExitCode.OK);
    expect(stops).toBe(1);
    expect(signals.listenerCount('SIGTERM')).toBe(0);
  });

  test.each([
    [
      'a dedicated controller',
      { set: ['process.roles=controller', 'listeners=CONTROLLER://:0', 'controller.listener.names=CONTROLLER'] },
    ],
    ['run by a supervisor', { isSupervised: true }],
  ])('does not mention the web console if the node is %s', async (_what, options) => {
    const { lines, signals, exitCode, isReady } = harness(options);
    await isReady;
    signals.emit('SIGTERM');
    await exitCode;
    expect(lines.filter(({ message }) => message.includes('console'))).toEqual([]);
  });

  test('explains how to enable the console if HTTP is enabled but the console is off', async () => {
    const { lines, signals, exitCode, isReady } = harness({
      set: ['http.listeners=http://localhost:0', 'http.console=off'],
    });
    await isReady;
    signals.emit('SIGTERM');
    await exitCode;
    expect(lines.map(({ message }) => message)).toContain('no console; turn it on with --set http.console=full');
  });

  test('watches the event loop only once HTTP and the other nodes have started', async () => {
    const steps: string[] = [];
    const others = new EventEmitter();
    const { signals, exitCode } = harness({
      run: async () => ({ ...broker(), watchEventLoop: () => void steps.push('watching') }),
      onReady: async () => void steps.push('ready'),
      allStarted: once(others, 'started').then(() => void steps.push('all started')),
    });
    await expect.poll(() => steps).toContain('ready');
    await setImmediate();
    others.emit('started');
    await expect.poll(() => steps).toContain('watching');
    expect(steps).toEqual(['ready', 'all started', 'watching']);
    signals.emit('SIGTERM');
    await exitCode;
  });

  test('exits immediately on a second signal during shutdown', async () => {
    const { signals, isReady } = harness({ run: async () => broker(() => new Promise(() => {})) });
    await isReady;
    signals.emit('SIGTERM');
    expect(signals.exits).toEqual([]);
    signals.emit('SIGINT');
    expect(signals.exits).toEqual([130]);
  });

  test.each([
    { signal: 'SIGINT', code: 130 },
    { signal: 'SIGTERM', code: 143 },
  ])('ignores the copy of $signal that npm forwards, but exits on a later one', async ({ signal, code }) => {
    const { signals, isReady } = harness({ run: async () => broker(() => new Promise(() => {})) });
    await isReady;
    signals.emit(signal);
    signals.emit(signal);
    expect(signals.exits).toEqual([]);
    await expect.poll(() => signals.emit(signal) && signals.exits).toEqual([code]);
  });

  test('shuts down gracefully when the terminal closes, even if SIGHUP is repeated', async () => {
    let finish = (): void => {};
    const stopping = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const { signals, exitCode, isReady } = harness({ run: async () => broker(() => stopping) });
    await isReady;
    signals.emit('SIGHUP');
    signals.emit('SIGHUP');
    signals.emit('SIGTERM');
    signals.emit('SIGHUP');
    expect(signals.exits).toEqual([]);
    finish();
    expect(await exitCode).toBe(ExitCode.OK);
  });

  test('prints a one-line error and starts nothing if the configuration is invalid', async () => {
    const run = () => Promise.reject(new Error('must not run'));
    const { errors, exitCode } = harness({ set: ['num.partitions=none'], run });
    expect(await exitCode).toBe(ExitCode.USAGE);
    expect(errors).toEqual([
      'samsa: num.partitions=none is not allowed: it is not an integer. Valid values: a 32-bit integer, at least 1.\n',
    ]);
  });

  test('logs which of the configured settings have no effect', async () => {
    const { lines, signals, exitCode, isReady } = harness({ env: { KAFKA_NUM_PARTITONS: '3' } });
    await isReady;
    signals.emit('SIGINT');
    await exitCode;
    expect(lines[0]).toMatchObject({ level: 'warn', message: expect.stringContaining('Did you mean num.partitions?') });
  });

  test('logs advice without a stack trace if the port is in use', async () => {
    const taken = Object.assign(new Error('listen EADDRINUSE: address already in use 127.0.0.1:9092'), {
      code: 'EADDRINUSE',
    });
    const { lines, exitCode } = harness({ run: () => Promise.reject(taken) });
    expect(await exitCode).toBe(ExitCode.FAILED);
    expect(lines).toEqual([
      {
        level: 'error',
        fields: {},
        message: expect.stringMatching(/127\.0\.0\.1:9092: the port is in use by another program; .* in listeners$/),
      },
    ]);
  });

  test.each([
    ['listeners', '--port'],
    ['http.listeners', '--http-port'],
  ])('suggests the matching command-line flag if a port from %s is in use', async (key, flag) => {
    const taken = new ListenError('the port is in use', { takenPortKey: key });
    const { lines, exitCode } = harness({ run: () => Promise.reject(taken) });
    await exitCode;
    expect(lines[0]!.message).toBe(`${taken.message} or with ${flag}`);
  });

  test.each([
    [true, [], []],
    [true, ['samsa.log.level=info'], ['info']],
    [false, [], ['info']],
  ])('prints a banner instead of info lines on a terminal (TTY: %s, --set %j)', async (isTTY, set, more) => {
    let printed = '';
    const http = { listeners: [{ scheme: 'http', host: 'localhost', port: 40_003 } as const], stop: async () => {} };
    const { lines, signals, exitCode } = harness({
      set: [...set, 'log.dirs=/var/samsa'],
      env: { KAFKA_NUM_PARTITONS: '3' },
      stdout: { isTTY, write: (text) => (printed += text) },
      run: async () => ({ ...broker(), startHttp: async () => ({ ...http, schemaRegistryListeners: [] }) }),
      onReady: async () => void signals.emit('SIGTERM'),
    });
    await exitCode;
    expect([...new Set(lines.map(({ level }) => level))]).toEqual(['warn', ...more]);
    const rows = [
      '  Kafka       localhost:40001',
      '  Console     http://localhost:40003',
      `  Data        ${resolve('/var/samsa')}`,
      '  Try         samsa topic create orders -b localhost:40001',
    ];
    expect(printed).toEqual(isTTY ? expect.stringContaining(rows.join('\n')) : '');
  });

  test('logs the stack trace of an internal error', async () => {
    const mistake = new TypeError('undefined is not a function');
    const { lines, exitCode } = harness({ run: () => Promise.reject(mistake) });
    expect(await exitCode).toBe(ExitCode.FAILED);
    expect(lines[0]!.fields).toEqual({ err: mistake });
  });

  test('stops and exits with code 1 after a fatal broker error', async () => {
    let fail!: (failure: Error) => void;
    let stops = 0;
    const { exitCode, isReady } = harness({
      run: async (_config, _logger, onFatal) => {
        fail = onFatal;
        return broker(async () => void stops++);
      },
    });
    await isReady;
    fail(new Error('the metadata log cannot be written'));
    expect(await exitCode).toBe(ExitCode.FAILED);
    expect(stops).toBe(1);
  });
});
