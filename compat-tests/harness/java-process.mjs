/** A Java program in a child process that runs until it is stopped. */
import { spawn } from 'node:child_process';
import { loggingJvm } from './jvm.mjs';

/**
 * @param options JVM options
 * @param stopLimitMs the shutdown timeout, after which the process is killed
 */
export function startJavaProcess(classPath, mainClass, args, options = [], stopLimitMs = 60_000) {
  const child = spawn('java', [...loggingJvm, ...options, '-cp', classPath, mainClass, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => output.push(chunk));
  const exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve(signal ?? code)));
  const end = async (signal) => {
    child.kill(signal);
    const late = setTimeout(() => child.kill('SIGKILL'), stopLimitMs);
    const how = await exited;
    clearTimeout(late);
    return how;
  };
  return {
    pid: child.pid,
    hasExited: () => child.exitCode !== null,
    log: () => Buffer.concat(output).toString(),
    /** Resolves with the exit code or the terminating signal. */
    exited,
    kill: () => end('SIGKILL'),
    /** Sends SIGTERM to the process. Resolves with its exit code, or with the signal that terminated it. */
    stop: () => end('SIGTERM'),
  };
}
