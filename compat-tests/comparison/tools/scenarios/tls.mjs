/** Tests using kafka-configs to replace TLS certificates while the broker is running. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { generate } from 'selfsigned';

const limitMs = 60_000;

export default {
  async 'kafka-configs: the certificate of a TLS listener'({ run, startWith, folder }) {
    const store = async (name, commonName) => {
      const { private: key, cert } = await generate([{ name: 'commonName', value: commonName }]);
      const path = join(folder, name);
      writeFileSync(path, key + cert);
      return { path, serial: new X509Certificate(cert).serialNumber };
    };
    const [first, second] = [await store('first.pem', 'broker'), await store('second.pem', 'broker')];
    const other = await store('other.pem', 'another broker');
    writeFileSync(join(folder, 'none.pem'), 'no certificate');
    const broker = await startWith(first.path);
    try {
      const early = connect({ host: '127.0.0.1', port: broker.tlsPort, rejectUnauthorized: false });
      await once(early, 'secureConnect');
      assert.equal(await serialShown(broker.tlsPort), first.serial);
      const alter = 'kafka-configs --entity-type brokers --entity-name 1 --alter';
      const key = 'listener.name.ssl.ssl.keystore.location';
      await run(`${alter} --add-config ${key}=${second.path}`);
      await shows(broker.tlsPort, second.serial);
      await run('kafka-configs --entity-type brokers --entity-name 1 --describe');
      await run(`${alter} --add-config ${key}=${other.path}`, { hides: [/(?<=does not match: ).*/g] });
      await run(`${alter} --add-config ${key}=${join(folder, 'none.pem')}`, { hides: [/(?<=SSLFactory failed: ).*/g] });
      await run(`${alter} --add-config ssl.keystore.location=${second.path}`);
      await run(`kafka-configs --broker-defaults --alter --add-config ${key}=${second.path}`);
      assert.equal(await serialShown(broker.tlsPort), second.serial);
      assert.equal(early.getPeerX509Certificate().serialNumber, first.serial);
      assert.ok(!early.destroyed);
      early.destroy();
      await run(`${alter} --delete-config ${key}`);
      await shows(broker.tlsPort, first.serial);
    } finally {
      await broker.stop();
    }
  },
};

async function serialShown(port) {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { serialNumber } = socket.getPeerX509Certificate();
  socket.destroy();
  return serialNumber;
}

/** Waits for the new certificate, since Apache Kafka acknowledges a change before its listeners apply it. */
async function shows(port, serial) {
  const deadline = Date.now() + limitMs;
  while ((await serialShown(port)) !== serial) {
    if (Date.now() > deadline)
      throw new Error(`no connection was shown the certificate ${serial} within ${limitMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
