/** The built S3 client and MSK signer load parts of the AWS SDK from shared files, some only for certain credentials. */
import { writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { outputOf } from '../../compat-tests/harness/commands.ts';
import { listen } from '../broker/tier/fake-s3.ts';

const PROGRAM = `
  import { S3 } from './dist/libraries/aws-sdk-client-s3.js';
  import { generateAuthToken } from './dist/libraries/aws-msk-iam-sasl-signer-js.js';

  const { Body } = await new S3({ forcePathStyle: true }).getObject({ Bucket: 'bucket', Key: 'key' });
  const { token } = await generateAuthToken({ region: 'eu-west-1' });
  console.log(JSON.stringify([await Body.transformToString(), Buffer.from(token, 'base64url').toString()]));`;

const CREDENTIALS = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
  <AccessKeyId>AKIDROLE</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>session</SessionToken>
  <Expiration>2999-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`;

test('both sign with the credentials that STS gives for a web identity, as on Kubernetes', async () => {
  // STS is the only one that gets a POST. The object's content is the signature of its request.
  const aws = await listen(({ method, headers }, response) =>
    response.end(method === 'POST' ? CREDENTIALS : headers.authorization),
  );
  onTestFinished(() => aws.close());
  await using home = await mkdtempDisposable(join(tmpdir(), 'samsa-aws-'));
  writeFileSync(join(home.path, 'token'), 'identity');
  const env = {
    AWS_ENDPOINT_URL: aws.url,
    AWS_REGION: 'eu-west-1',
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/samsa',
    AWS_WEB_IDENTITY_TOKEN_FILE: join(home.path, 'token'),
    AWS_CONFIG_FILE: join(home.path, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(home.path, 'credentials'),
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ACCESS_KEY_ID: undefined,
    AWS_PROFILE: undefined,
  };

  const cwd = join(import.meta.dirname, '../..');
  const output = await outputOf([process.execPath, '--input-type=module', '-e', PROGRAM], { cwd, env });

  expect(JSON.parse(output)).toEqual([
    expect.stringContaining('Credential=AKIDROLE/'),
    expect.stringContaining('X-Amz-Credential=AKIDROLE%2F'),
  ]);
});
