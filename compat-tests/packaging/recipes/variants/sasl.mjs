/**
 * Tests SASL with the Testcontainers module for Node, which creates its SCRAM user by editing a script inside the
 * image. This file runs with the recipe's dependencies.
 */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { KafkaContainer } from '@testcontainers/kafka';
import { Kafka, logLevel } from 'kafkajs';

const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem';
execSync(`openssl req -x509 ${key} -subj /CN=localhost -out cert.pem`, { stdio: 'pipe' });
const content = execSync('openssl pkcs12 -export -inkey key.pem -in cert.pem -passout pass:changeit');
const container = await new KafkaContainer('samsa-testcontainers:8.0.0')
  .withSaslSslListener({
    port: 9096,
    sasl: { mechanism: 'SCRAM-SHA-512', user: { name: 'alice', password: 'secret' } },
    keystore: { content, passphrase: 'changeit' },
  })
  .start();
try {
  const admin = (password) =>
    new Kafka({
      brokers: [`localhost:${container.getMappedPort(9096)}`],
      ssl: { ca: readFileSync('cert.pem') },
      sasl: { mechanism: 'scram-sha-512', username: 'alice', password },
      connectionTimeout: 30_000,
      logLevel: logLevel.NOTHING,
    }).admin();
  const alice = admin('secret');
  await alice.connect();
  await alice.disconnect();
  await assert.rejects(admin('wrong').connect(), { name: 'KafkaJSSASLAuthenticationError' });
  console.log('authenticated');
} finally {
  await container.stop();
}
