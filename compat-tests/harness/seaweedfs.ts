/**
 * Runs SeaweedFS as an S3 server with one bucket. It listens on free loopback ports and verifies request signatures.
 */
import { spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { temporaryDirectory } from './cleanup.ts';
import { freePort } from './ports.ts';
import { installProgram } from './programs.ts';
import { until } from './wait.ts';

const KEYS = { accessKeyId: 'samsa', secretAccessKey: 'very-secret' };
const Bucket = 'bucket';
const SERVICES = ['master', 'volume', 'filer', 's3'];

export type SeaweedFs = Awaited<ReturnType<typeof startSeaweedFs>>;

export async function startSeaweedFs() {
  installProgram('weed');
  const data = temporaryDirectory('seaweedfs');
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
  const identities = [{ name: 'samsa', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(join(data, 's3.json'), JSON.stringify({ identities }));
  const names = SERVICES.flatMap((service) => [`${service}.port`, `${service}.port.grpc`]);
  const ports = await Promise.all(names.map(async (name) => [name, await freePort()]));
  const flags: Record<string, string | number | boolean> = {
    ...Object.fromEntries(ports),
    dir: data,
    ip: '127.0.0.1',
    s3: true,
    's3.config': join(data, 's3.json'),
    's3.port.iceberg': 0,
    's3.localSocket': join(data, 's3.sock'),
    'filer.localSocket': join(data, 'filer.sock'),
    'master.telemetry': false,
    'master.volumeSizeLimitMB': 30_000,
    'volume.max': 100,
    'volume.minFreeSpace': 0,
  };
  const args = ['server', ...Object.entries(flags).map(([name, value]) => `-${name}=${value}`)];
  const child = spawn('weed', args, {
    cwd: data,
    // Limit SeaweedFS to creating one volume at a time. Right after startup, creating a second volume takes 15 seconds,
    // which would block writes.
    env: { ...process.env, TMPDIR: data, WEED_MASTER_VOLUME_GROWTH_COPY_1: '1' },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  child.stderr.on('data', (chunk) => (log = `${log}${chunk}`.slice(-4000)));
  const exited = new Promise((resolve) => child.once('close', resolve));
  const endpoint = `http://127.0.0.1:${flags['s3.port']}`;
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';
  process.env.AWS_EC2_METADATA_DISABLED = 'true';
  const client = new S3({ endpoint, region: 'us-east-1', forcePathStyle: true, credentials: KEYS, maxAttempts: 1 });
  const server = {
    pid: child.pid!,
    endpoint,
    /** The environment variables that point the AWS SDK at this server. */
    environment: {
      AWS_ENDPOINT_URL_S3: endpoint,
      AWS_REGION: 'us-east-1',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
    },
    /** Returns the broker settings that make Samsa use `s3://bucket/PREFIX` as its remote storage. */
    settings: (prefix: string) => [
      `samsa.remote.storage=s3://bucket/${prefix}`,
      `samsa.remote.storage.s3.endpoint=${server.endpoint}`,
      `samsa.remote.storage.s3.access.key.id=${KEYS.accessKeyId}`,
      `samsa.remote.storage.s3.secret.access.key=${KEYS.secretAccessKey}`,
    ],
    /** The keys of the first thousand objects that begin with `prefix`. */
    async keys(prefix: string) {
      const { Contents = [] } = await client.listObjectsV2({ Bucket, Prefix: prefix });
      return Contents.map(({ Key }) => Key!);
    },
    /** Reads and discards an object. Resolves with its size. */
    async download(key: string) {
      let bytes = 0;
      for await (const chunk of (await client.getObject({ Bucket, Key: key })).Body as AsyncIterable<Buffer>) {
        bytes += chunk.length;
      }
      return bytes;
    },
    async stop() {
      client.destroy();
      child.kill('SIGKILL');
      await exited;
      rmSync(data, { recursive: true, force: true });
      // Remove the socket files from /tmp, since SeaweedFS has no flag to put them elsewhere.
      for (const name of SERVICES) {
        rmSync(`/tmp/seaweedfs-${name}-grpc-${flags[`${name}.port.grpc`]}.sock`, { force: true });
      }
    },
  };
  try {
    const createBucket = () => client.createBucket({ Bucket }).catch(() => false);
    await until<unknown>('SeaweedFS', () => child.exitCode !== null || createBucket(), 120_000);
    if (child.exitCode !== null) throw new Error(`exit code ${child.exitCode}`);
  } catch (error) {
    await server.stop();
    throw new Error(`SeaweedFS did not start: ${log}`, { cause: error });
  }
  return server;
}
