/** Signs IAM tokens for Amazon MSK with AWS's own library. Loaded lazily on first use. */
import { generateAuthToken, generateAuthTokenFromProfile, generateAuthTokenFromRole } from 'aws-msk-iam-sasl-signer-js';

/**
 * Creates a signed IAM token for Amazon MSK.
 * @param options the JAAS options of `aws-msk-iam-auth`; if there are none, the default AWS credential chain is used
 */
export async function mskToken(region: string, options: ReadonlyMap<string, string>): Promise<string> {
  const awsRoleArn = options.get('awsRoleArn');
  const awsProfileName = options.get('awsProfileName');
  if (awsRoleArn !== undefined) {
    const awsRoleSessionName = options.get('awsRoleSessionName') ?? 'samsa';
    return (await generateAuthTokenFromRole({ region, awsRoleArn, awsRoleSessionName })).token;
  }
  if (awsProfileName !== undefined) return (await generateAuthTokenFromProfile({ region, awsProfileName })).token;
  return (await generateAuthToken({ region })).token;
}
