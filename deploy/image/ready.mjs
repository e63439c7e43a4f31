#!/usr/local/bin/samsa
/**
 * As `samsa-ready`, the health check of the image: exit code 0 while the node accepts requests. As `nc -z HOST PORT`, the health check of
 * many Compose files: 0 if the port is open.
 */
import { connect } from 'node:net';
import { basename } from 'node:path';
import { READY_SOCKET } from './container.mjs';

const TIMEOUT_MS = 5_000;

const args = process.argv.slice(2);
const isNetcat = basename(process.argv[1]) === 'nc';
if (isNetcat && !args.some((arg) => /^-\w*z/.test(arg))) end(2, 'nc in this image knows only: nc -z HOST PORT');
const [host, port] = args.filter((arg, index) => !arg.startsWith('-') && !/^-\w*w$/.test(args[index - 1] ?? ''));

connect(isNetcat ? { host, port } : { path: READY_SOCKET })
  .setTimeout(TIMEOUT_MS, () => end(1, `no answer within ${TIMEOUT_MS} ms`))
  .on(isNetcat ? 'connect' : 'data', () => end(0, 'ready'))
  .on('error', ({ code }) => end(1, `not ready (${code})`))
  .on('end', () => end(1, 'not ready'));

function end(exitCode, text) {
  console.log(text);
  process.exit(exitCode);
}
