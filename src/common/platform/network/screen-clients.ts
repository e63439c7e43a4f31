/** Puts a `HandshakeScreen` between a TLS server and its clients. */
import type { EventEmitter } from 'node:events';
import { Duplex } from 'node:stream';
import { connect, DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import { Scheduler } from '../../async/scheduler.ts';
import type { Clock } from '../clock.ts';
import { withJavaSecurityLevel } from './certificate-rules.ts';
import { groupsOf, isOnlyHello } from './client-hello.ts';
import { HandshakeScreen } from './handshake-screen.ts';
import type { Socket } from './network.ts';

const ENDPOINTS = ['remoteAddress', 'remotePort', 'localAddress', 'localPort'] as const;

/**
 * Screens the handshakes of the future clients of a server that has `serverOptions`. A refusal is a `tlsClientError`.
 *
 * Node cannot remove the screen after the handshake, so all bytes of the connection would pass through JavaScript. It is
 * therefore left out if nothing needs to be checked after the first hello.
 */
export function screenClients(server: EventEmitter, clock: Clock, requestsCertificates: boolean): void {
  // Even a screened chain can take 0.1 s to verify, so handshakes take turns. They have a queue of their own, because
  // unauthenticated clients could otherwise hold up the large requests of authenticated ones.
  const scheduler = new Scheduler(clock);
  const groups = hostGroups();
  // The server's constructor adds the first listener, which starts TLS.
  const startTls = server.listeners('connection')[0] as (wire: Duplex) => void;
  server.off('connection', startTls);
  // Node reports secrets only if the server has a listener.
  server.on('keylog', () => {});
  const startScreened = (tcp: Socket): void => {
    const screen = new HandshakeScreen('CLIENT');
    const wire = wireOf(tcp, screen, scheduler);
    const endpoints = Object.fromEntries(ENDPOINTS.map((name) => [name, { value: tcp[name] }]));
    // Node does not link a TLS socket to its stream, so each connection reports to its own view of the server.
    const emit = (event: string, ...args: [...Buffer[], TLSSocket]): boolean => {
      const socket = args.at(-1) as TLSSocket;
      Object.defineProperties(socket, endpoints);
      if (event === 'keylog') screen.onKeylog(args[0] as Buffer, socket);
      if (event === 'secureConnection') screen.onSecure();
      return server.emit(event, ...args);
    };
    startTls.call(Object.create(server, { emit: { value: emit } }), wire);
    // The TLS socket has copied this setting, and now decides alone when to close.
    tcp.allowHalfOpen = wire.allowHalfOpen = true;
  };
  const start = (tcp: Socket): void => {
    if (tcp.destroyed) return;
    const received: Buffer = tcp.read(tcp.readableLength);
    tcp.unshift(received);
    if (!requestsCertificates && isOnlyHello(received, groups)) startTls.call(server, tcp);
    else startScreened(tcp);
  };
  server.prependListener('connection', (tcp: Socket) => {
    tcp.on('error', () => tcp.destroy());
    tcp.resume().once('data', (chunk: Buffer) => {
      tcp.pause().unshift(chunk);
      scheduler.wait('long', () => start(tcp));
    });
  });
}

/**
 * A listener's TLS 1.3 groups, in order of preference. They depend on OpenSSL's version, providers and configuration, and
 * Node has no API for them, but a client at the same security level lists them in its hello. If it sends none, the list is
 * empty, and all TLS 1.3 connections are screened.
 */
function hostGroups(): number[] {
  const groups: number[] = [];
  const socket = new Duplex({
    read: () => {},
    // Skip the headers of the record and the message.
    write: (record: Buffer) => void groups.push(...groupsOf(record.subarray(9))),
  });
  const options = withJavaSecurityLevel({ minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' } as const, DEFAULT_CIPHERS);
  const client = connect({ ...options, ca: [], socket }).on('error', () => {});
  client.destroy();
  return groups;
}

function wireOf(tcp: Socket, screen: HandshakeScreen, scheduler: Scheduler): Duplex {
  let isWaiting = false;
  const wire = new Duplex({
    allowHalfOpen: tcp.allowHalfOpen,
    read: () => void (isWaiting || tcp.resume()),
    writev(chunks, done) {
      tcp.cork();
      for (const [at, { chunk }] of chunks.entries()) tcp.write(chunk, at === chunks.length - 1 ? done : undefined);
      tcp.uncork();
    },
    final: (done) => void tcp.end(done),
  });
  const forward = (chunk: Buffer): void => {
    try {
      for (const piece of screen.pass(chunk)) if (!wire.push(piece)) tcp.pause();
    } catch (refusal) {
      wire.destroy(refusal as Error);
    }
  };
  tcp.on('data', (chunk: Buffer) => {
    if (screen.isFinished) return forward(chunk);
    isWaiting = true;
    tcp.pause();
    scheduler.wait('long', () => {
      isWaiting = false;
      tcp.resume();
      if (!wire.destroyed) forward(chunk);
    });
  });
  tcp.on('end', () => (isWaiting ? scheduler.wait('long', () => wire.push(null)) : wire.push(null)));
  tcp.on('error', (failure) => wire.destroy(failure));
  tcp.on('close', () => wire.destroy());
  return wire.on('close', () => tcp.destroy());
}
