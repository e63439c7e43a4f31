/** Tests using kafka-configs to replace TLS certificates while the broker is running. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { generate } from 'selfsigned';
import { test } from 'vitest';
import { freePort } from '../../../harness/ports.ts';
import { until } from '../../../harness/wait.ts';
import { home, run, startOn } from '../transcripts.ts';

export function tlsScenarios(): void {
  test('kafka-configs: the certificate of a TLS listener', async () => {
    const store = async (name: string, commonName: string) => {
      const { private: key, cert } = await generate([{ name: 'commonName', value: commonName }]);
      const path = join(home, name);
      writeFileSync(path, key + cert);
      return { path, serial: new X509Certificate(cert).serialNumber };
    };
    const first = await store('first.pem', 'broker');
    const second = await store('second.pem', 'broker');
    const other = await store('other.pem', 'another broker');
    writeFileSync(join(home, 'none.pem'), 'no certificate');
    const port = await freePort();
    const broker = await startOn([join(home, 'tls')], {
      listeners: [{ name: 'SSL', port, protocol: 'SSL' }],
      settings: ['listener.name.ssl.ssl.keystore.type=PEM', `listener.name.ssl.ssl.keystore.location=${first.path}`],
    });
    try {
      const early = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
      await once(early, 'secureConnect');
      assert.equal(await serialShown(port), first.serial);
      const alter = 'kafka-configs --entity-type brokers --entity-name 1 --alter';
      const key = 'listener.name.ssl.ssl.keystore.location';
      await run(`${alter} --add-config ${key}=${second.path}`);
      await shows(port, second.serial);
      await run('kafka-configs --entity-type brokers --entity-name 1 --describe');
      await run(`${alter} --add-config ${key}=${other.path}`, { hides: [/(?<=does not match: ).*/g] });
      await run(`${alter} --add-config ${key}=${join(home, 'none.pem')}`, { hides: [/(?<=SSLFactory failed: ).*/g] });
      await run(`${alter} --add-config ssl.keystore.location=${second.path}`);
      await run(`kafka-configs --broker-defaults --alter --add-config ${key}=${second.path}`);
      assert.equal(await serialShown(port), second.serial);
      assert.equal(early.getPeerX509Certificate()!.serialNumber, first.serial);
      assert.ok(!early.destroyed);
      early.destroy();
      await run(`${alter} --delete-config ${key}`);
      await shows(port, first.serial);
    } finally {
      await broker.stop();
    }
  });
}

async function serialShown(port: number) {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { serialNumber } = socket.getPeerX509Certificate()!;
  socket.destroy();
  return serialNumber;
}

/** Waits for the new certificate, since Apache Kafka acknowledges a change before its listeners apply it. */
function shows(port: number, serial: string) {
  return until(`the certificate ${serial}`, async () => (await serialShown(port)) === serial);
}
