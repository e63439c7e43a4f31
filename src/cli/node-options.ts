/**
 * The flags that set a node's ports and data directory. They are shared by the commands that run a node or work on its
 * directories.
 */
import { InvalidArgumentError } from 'commander';
import { directoryList } from '../common/config/directory-list.ts';

export const PORT = ['-p, --port <port>', 'the port for Kafka clients (default: 9092)', portNumber] as const;
export const HTTP_PORT = ['--http-port <port>', 'serve the HTTP API and the console on this port', portNumber] as const;
export const DATA_DIR = ['-d, --data-dir <path>', 'the data directory (default: ./samsa-data)'] as const;
export const FROM_ENV = ['--from-env', "read KAFKA_* variables, as Kafka's Docker images do"] as const;

/** The variables that only the start scripts of Kafka's images read. `kafka-server-start.sh` reads `KAFKA_OPTS` too. */
const IMAGE_VARIABLE = /^KAFKA_(?!OPTS$)|^CLUSTER_ID$|_COMMAND$/;

/**
 * Returns the part of the environment that configures a node. Applications have their own variables with names such as
 * `KAFKA_PORT`, so those count only with `SAMSA_KAFKA_ENV=true`, which the image and `--from-env` set.
 */
function nodeEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (env.SAMSA_KAFKA_ENV === 'true') return env;
  return Object.fromEntries(Object.entries(env).filter(([name]) => !IMAGE_VARIABLE.test(name)));
}

/** Returns a copy of the variables that configure the node. */
export function environmentOf({ fromEnv }: { fromEnv?: boolean }, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return nodeEnvironment({ ...env, ...(fromEnv === true ? { SAMSA_KAFKA_ENV: 'true' } : {}) });
}

/** Converts the `--set` and `--data-dir` flags to a list of `key=value` settings. */
export function settingsOf({ set = [], dataDir }: { set?: readonly string[]; dataDir?: string }): string[] {
  return [...set, ...(dataDir === undefined ? [] : [`log.dirs=${directoryList(dataDir)}`])];
}

function portNumber(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Expected a port from 1 to 65535, or 0 for a free port.');
}

/** Parses a flag that can be repeated. */
export function collect(value: string, earlier: string[] = []): string[] {
  return [...earlier, value];
}
