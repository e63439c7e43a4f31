#!/usr/local/bin/samsa
/** Starts Samsa in a container, in this process, so that signals reach the broker. Other commands run as they are. */
import { spawnSync } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { existsSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import {
  ContainerError,
  commandArguments,
  isStart,
  labelOfNode,
  READY_SOCKET,
  runFirstScripts,
  startArguments,
} from './container.mjs';

const SHELL = /(^|\/)(ba)?sh$/;
/** Contains each Apache Kafka log message that a Testcontainers module waits for. */
const TESTCONTAINERS_READY =
  'Ready for Testcontainers: [KafkaServer id=1] started; Kafka Server started; Transitioning from RECOVERY to RUNNING';
const { env } = process;
const main = join(import.meta.dirname, '../dist/cli/main.js');
let args = process.argv.slice(2);

// Any user of the same group can then continue with the files.
process.umask(0o002);
try {
  if (isStart(args)) {
    runFirstScripts(env);
    if (env.IS_TESTCONTAINERS_IMAGE === 'true') prepareForTestcontainers();
    const { RACK_NODE_NAME: node, RACK_NODE_LABEL: label } = env;
    if (node && label) env.KAFKA_BROKER_RACK = await labelOfNode({ env, node, label });
    args = startArguments(args, env);
    subscribe('samsa:ready', answerHealthChecks);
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

function prepareForTestcontainers() {
  // Confluent's `run` calls `configure`, to which the Node module appends the creation of its SCRAM user.
  if (process.argv[1] === '/etc/confluent/docker/run') {
    const { status } = spawnSync('/etc/confluent/docker/configure', { stdio: 'inherit' });
    if (status !== 0) throw new ContainerError(`/etc/confluent/docker/configure failed with exit code ${status}`);
  }
  subscribe('samsa:ready', () => console.log(TESTCONTAINERS_READY));
}

/** Does not return if the command is a program of the image. */
function runIfProgram([command]) {
  const places = command.includes('/') ? [command] : (env.PATH ?? '').split(':').map((path) => join(path, command));
  const program = places.find(existsSync);
  if (program !== undefined) process.execve(program, args);
  if (SHELL.test(command)) throw new ContainerError('this image has no shell. Use the image with-shell');
}

/** For `ready.mjs`. It works with any listeners and logins, and only while the event loop turns. */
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
