#!/usr/local/bin/samsa
/** Starts Samsa in a container, in this process, so that signals reach the broker. Other commands run as they are. */
import { subscribe } from 'node:diagnostics_channel';
import { existsSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import {
  ContainerError,
  commandArguments,
  isStart,
  labelOfNode,
  READY_SOCKET,
  refuseRedpanda,
  runFirstScripts,
  startArguments,
  takeBitnamiSecurity,
} from './container.mjs';
import { ownershipError, persistenceWarning } from './volumes.mjs';

/** Contains each message of Apache Kafka that a Testcontainers module or a script waits for. */
const KAFKA_READY = '[KafkaServer id=1] started; Kafka Server started; Transitioning from RECOVERY to RUNNING';
const { env } = process;
const main = join(import.meta.dirname, '../dist/cli/main.js');
let args = process.argv.slice(2);

// Any user of the same group can then continue with the files.
process.umask(0o002);
try {
  refuseRedpanda(args);
  if (isStart(args)) {
    runFirstScripts(env);
    const { RACK_NODE_NAME: node, RACK_NODE_LABEL: label } = env;
    if (node && label) env.KAFKA_BROKER_RACK = await labelOfNode({ env, node, label });
    args = startArguments(args, env);
    args.push(...takeBitnamiSecurity(env).flatMap((setting) => ['--default', setting]));
    subscribe('samsa:configured', checkVolumes);
    subscribe('samsa:ready', answerHealthChecks);
    // Test mode prints exactly one line.
    if (!args.includes('--test')) subscribe('samsa:ready', logAsKafka);
  } else {
    runIfProgram(args);
    args = commandArguments(args);
  }
} catch (failure) {
  if (!(failure instanceof ContainerError)) throw failure;
  console.error(`samsa: ${failure.message}.`);
  process.exit(2);
}
process.argv.splice(1, Infinity, main, ...args);
await import(main);

function checkVolumes({ config: { logDirs, metadataLogDir }, logger }) {
  const warning = persistenceWarning(logDirs.map((path) => resolve(path)));
  if (warning !== undefined) logger.warn({}, warning);
  const errors = [...new Set([...logDirs, metadataLogDir])].flatMap((path) => ownershipError(path) ?? []);
  for (const error of errors) logger.error({}, error);
  if (errors.length > 0) process.exit(1);
}

function logAsKafka() {
  const msg = `ready, for tools that wait for Kafka's log: ${KAFKA_READY}`;
  console.log(process.stdout.isTTY ? msg : JSON.stringify({ level: 'info', time: new Date(), msg }));
}

/** Does not return if the command is a program of the image. */
function runIfProgram([command]) {
  const places = command.includes('/') ? [command] : (env.PATH ?? '').split(':').map((path) => join(path, command));
  const program = places.find(existsSync);
  if (program !== undefined) process.execve(program, args);
}

/** For `ready.mjs`. It works with any listeners and logins, and only while the event loop is running. */
function answerHealthChecks() {
  const server = createServer((socket) => socket.on('error', () => {}).end('ready'));
  const warn = (failure) => console.error(`samsa: health checks will fail: ${failure.message}`);
  try {
    rmSync(READY_SOCKET, { force: true });
  } catch (failure) {
    warn(failure);
  }
  server.on('error', warn).listen({ path: READY_SOCKET, writableAll: true }).unref();
  process.once('SIGTERM', () => server.close());
}
