import { EventEmitter } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { start } from '../../../src/cli/start.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { parsePrometheus } from '../../support/prometheus.ts';

test('a controller-only node serves health and metrics', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const lines: string[] = [];
  const signals = Object.assign(new EventEmitter(), { exit: () => {} });
  await new Promise<void>((resolve, reject) => {
    const ended = start({
      env: {},
      startedMs: 0,
      stdout: {},
      stderr: { write: (text) => lines.push(text) },
      signals,
      set: [
        'process.roles=controller',
        'listeners=CONTROLLER://127.0.0.1:0',
        'controller.listener.names=CONTROLLER',
        'http.listeners=http://127.0.0.1:0',
        `log.dirs=${directory}`,
      ],
      createLogger: async () => linesLogger(lines),
      onReady: async () => resolve(),
    });
    onTestFinished(async () => {
      signals.emit('SIGTERM');
      await ended;
    });
    ended.then(() => reject(new Error(lines.join('\n'))), reject);
  });
  const [url] = lines.flatMap((line) => /^HTTP on (\S+)$/.exec(line)?.[1] ?? []);
  const get = (path: string) => fetch(`${url}${path}`);

  expect(await (await get('/health')).json()).toEqual({ status: 'ok' });
  expect(await (await get('/ready')).json()).toEqual({ status: 'ready' });
  expect((await get('/topics')).status).toBe(404);
  const families = parsePrometheus(await (await get('/metrics')).text());
  const samples = Object.fromEntries([...families.values()].flatMap((family) => [...family.samples]));
  expect(samples).toMatchObject({
    'kafka_server_raft_metrics_current_state{state="leader"}': 1,
    kafka_controller_kafkacontroller_activecontrollercount: 1,
    kafka_controller_kafkacontroller_activebrokercount: 0,
    'kafka_server_socket_server_metrics_connection_count{listener="CONTROLLER"}': 0,
    process_resident_memory_bytes: expect.any(Number),
  });
  expect(families.has('kafka_server_replicamanager_leadercount')).toBe(false);
});
