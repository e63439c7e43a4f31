/** `samsa doctor HOST:PORT`: diagnoses connections, the cluster and its applications, and suggests fixes. */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import { isFailing } from '../../admin/health/root-causes.ts';
import { ClientConfigError, parseAddress } from '../../client/connection/client-config.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { ExitCode } from '../exit-code.ts';
import { UsageError } from './arguments.ts';
import { type ClientFlags, loadClientConfig } from './client-properties.ts';
import { diagnose } from './diagnosis.ts';
import { Output } from './output.ts';
import type { ClientEnvironment } from './session.ts';

const TIMEOUT_MS = 10_000;

/**
 * Runs `samsa doctor`. Resolves to the exit code, which is 0 if no problems were found, 1 if there are problems or a
 * broker is down, and 2 if the arguments are invalid.
 */
export async function doctor(
  addressText: string | undefined,
  flags: ClientFlags,
  environment: ClientEnvironment,
): Promise<number> {
  const invocation = { env: environment.env, address: addressText ?? flags.bootstrapServer };
  const output = new Output(environment.stdout, flags.json === true, invocation);

  const findings: (Finding | ApplicationFinding)[] = [];
  try {
    const config = await loadClientConfig(flags, environment.env);
    const address = addressText === undefined ? config.bootstrapServers[0]! : parseAddress(addressText);
    const requestTimeoutMs = Math.min(config.requestTimeoutMs, TIMEOUT_MS);

    for await (const finding of diagnose(
      address,
      { ...config, requestTimeoutMs },
      {
        clock: new SystemClock(),
        random: systemRandom,
        network: nodeNetwork,
      },
    )) {
      findings.push(finding);
      output.finding(finding);
    }
  } catch (failure) {
    if (!(failure instanceof ClientConfigError || failure instanceof UsageError)) throw failure;
    environment.stderr.write(`samsa: ${failure.message}\n`);
    return ExitCode.USAGE;
  }

  output.json(output.runnable(findings));
  return findings.some(isFailing) ? ExitCode.FAILED : ExitCode.OK;
}
