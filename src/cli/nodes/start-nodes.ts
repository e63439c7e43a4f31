/** `samsa start --brokers N`: runs this machine's nodes, one process each, with merged log output. */

import { DirectoryError } from '../../broker/metadata/directories/meta-properties.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import { createPinoLogger, logOutput } from '../../common/platform/logging/pino-logger.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { consoleHint } from '../console-hint.ts';
import { ExitCode } from '../exit-code.ts';
import { sentence } from '../sentence.ts';
import type { StartOptions } from '../start.ts';
import { StopSignals } from '../stop-signals.ts';
import { startNode } from './node-process.ts';
import { type PreparedNodes, prepareNodes } from './prepare-nodes.ts';
import { Supervisor } from './supervisor.ts';

export interface StartNodesOptions
  extends Required<Pick<StartOptions, 'set' | 'defaults' | 'env' | 'startedMs' | 'stdout' | 'stderr' | 'signals'>> {
  readonly file: string | undefined;
  readonly brokers: number;
  /** See `MachineOptions`. */
  readonly host?: string | undefined;
  readonly join?: string | undefined;
  /** Called when the nodes are ready to serve clients. */
  readonly onReady?: () => void;
}

const HTTP_LISTENERS = 'http.listeners=';

/** Resolves to the exit code once all nodes have stopped or failed to start. */
export async function startNodes(options: StartNodesOptions): Promise<number> {
  const { file, set, env, stdout, stderr, signals, brokers } = options;
  const clock = new SystemClock();
  const output = await logOutput({ pretty: stdout.isTTY === true, colors: stdout.hasColors?.() ?? false });
  const logger = await createPinoLogger({ level: 'info', pretty: false, destination: output });
  let prepared: PreparedNodes;
  try {
    const sources = { defaults: options.defaults, files: file === undefined ? [] : [file], set, env };
    const ports = { fs: new NodeFileSystem(), clock, random: systemRandom, network: nodeNetwork, logger };
    prepared = await prepareNodes({ brokers, host: options.host, join: options.join, sources }, ports);
  } catch (failure) {
    const isUserError = failure instanceof ConfigError || failure instanceof DirectoryError;
    stderr.write(`samsa: ${sentence(failure).text}\n`);
    return isUserError ? ExitCode.USAGE : ExitCode.FAILED;
  }
  const { config, defaults, nodes } = prepared;
  const hasDefaultHttp = defaults.includes(`${HTTP_LISTENERS}${config.original('http.listeners')}`);
  const supervisor = new Supervisor({
    nodeIds: nodes.map(({ nodeId }) => nodeId),
    launch(nodeId) {
      const { settings } = nodes.find((node) => node.nodeId === nodeId)!;
      // Pass an implicit HTTP listener as a default, so that the node still starts if its port is in use.
      const isDefault = (setting: string): boolean => hasDefaultHttp && setting.startsWith(HTTP_LISTENERS);
      return startNode({
        args: [
          ...['start', '--supervised', ...(file === undefined ? [] : [file])],
          ...[...settings.filter(isDefault), ...defaults].flatMap((setting) => ['--default', setting]),
          ...[...set, ...settings.filter((setting) => !isDefault(setting))].flatMap((setting) => ['--set', setting]),
        ],
        onLine(line) {
          // The node's logger writes JSON objects. Any other line, such as a crash report, comes from Node.js itself.
          if (line.startsWith('{"level":')) output.write(`{"node":${nodeId},${line.slice(1)}\n`);
          else logger.error({ node: nodeId }, line);
        },
      });
    },
    onReady(addresses) {
      const readyMs = Math.round(performance.now() - options.startedMs);
      const seconds = (readyMs / 1000).toFixed(2);
      const count = addresses.length === brokers ? `all ${brokers}` : `${addresses.length} of ${brokers}`;
      logger.info({ readyMs }, `${count} nodes are ready after ${seconds} s; clients connect to ${addresses.join()}`);
      const hint = consoleHint(config);
      if (hint !== undefined) logger.info({}, hint);
      options.onReady?.();
    },
    clock,
    logger,
  });
  const following = new StopSignals(
    signals,
    () => {
      logger.info({}, 'stopping all nodes; a second signal kills them immediately');
      supervisor.stop();
    },
    () => supervisor.kill(),
  );
  try {
    return await supervisor.run();
  } finally {
    following.dispose();
  }
}
