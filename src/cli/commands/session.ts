/** Connects a command to a cluster, and reports its failure. */

import { Cluster } from '../../client/cluster.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { printable } from '../../common/platform/printable.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { commandLines, programName, withRunnableCommands } from '../../common/text/advice.ts';
import { ExitCode } from '../exit-code.ts';
import { ProgressBar } from '../progress.ts';
import { type ClientFlags, loadClientConfig, propertyFlags } from './client-properties.ts';
import { explain } from './explain.ts';
import { Output, type OutputStream } from './output.ts';

export interface ClientEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly stdout: OutputStream;
  readonly stderr: { readonly isTTY?: boolean | undefined; write(text: string): unknown };
  /**
   * Returns an abort signal triggered by SIGINT, SIGTERM and SIGHUP. Until a command calls this, those signals
   * terminate the process. A command that it stops has failed, unless that is the only way in which the command ends.
   * @param onForcedExit called just before a second signal terminates the process, so it must be synchronous
   */
  readonly signal: (onForcedExit?: () => void) => AbortSignal;
  /**
   * Like `signal`, but the returned signal is also aborted when standard output is closed. Used by commands whose only
   * effect is to print output.
   */
  readonly printSignal: (onForcedExit?: () => void) => AbortSignal;
}

export interface Session extends ClientEnvironment {
  readonly cluster: Cluster;
  readonly output: Output;
  /** The progress bar, which is cleared from the terminal when the command ends. */
  readonly progress: ProgressBar;
}

/** Runs a command against the cluster specified by the flags. Resolves to the exit code. */
export async function withCluster(
  flags: ClientFlags,
  environment: ClientEnvironment,
  work: (session: Session) => Promise<unknown>,
): Promise<number> {
  let cluster: Cluster | undefined;
  const { env } = environment;
  const program = programName(env);
  const clock = new SystemClock();
  const progress = new ProgressBar(environment.stderr, clock);

  // Escape control characters in errors too, since they quote names and messages from the cluster.
  const stderr = {
    write: (text: string) => {
      progress.clear();
      return environment.stderr.write(printable(text));
    },
  };

  try {
    cluster = new Cluster(await loadClientConfig(flags, env), {
      clock,
      random: systemRandom,
      onTrouble: (failure) => void stderr.write(`samsa: retrying: ${explain(failure, program).text}\n`),
    });
    const output = new Output(environment.stdout, flags.json === true, { env, address: flags.bootstrapServer });
    const code = await work({ ...environment, stderr, cluster, output, progress });
    return typeof code === 'number' ? code : ExitCode.OK;
  } catch (failure) {
    const { text, code } = explain(failure, program);
    stderr.write(`samsa: ${text}\n`);
    if (failure instanceof Error && 'commands' in failure && Array.isArray(failure.commands)) {
      // These commands can delete data, so they must never fall back to the default cluster.
      const address = flags.bootstrapServer ?? propertyFlags(flags).get('bootstrap.servers');
      const invocation = { env, address, commandConfig: flags.commandConfig };
      const advice = withRunnableCommands({ commands: failure.commands }, invocation);
      for (const line of commandLines(advice)) stderr.write(`${line}\n`);
    }
    return code;
  } finally {
    progress.clear();
    cluster?.close();
  }
}

/** Returns a session that reports slow requests. A command that copies records would otherwise seem to hang. */
export function reportingWaits(session: Session): Session {
  const onSlowRequest = (awaited: string): void => void session.stderr.write(`samsa: waiting for ${awaited}\n`);
  return { ...session, cluster: session.cluster.createChild({ onSlowRequest }) };
}
