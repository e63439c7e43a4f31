/** `kafka-console-producer`. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { produce } from '../../../src/cli/commands/produce.ts';
import { parseAssignment, UsageError } from '../../../src/cli/commands/session.ts';
import { ExitCode } from '../../../src/cli/exit-code.ts';
import { CONNECTION, Options, type Tool, whenConnected } from './options.ts';

/** Kafka 4 has removed or deprecated these names, but Compose files for older images use them. */
const OLD_NAMES = ['broker-list=', 'producer.config=', 'property='];

export const consoleProducer: Tool = (args, environment) => {
  const options = new Options(args, [...CONNECTION, 'topic=', 'reader-property=', ...OLD_NAMES]);
  const topic = options.required('topic');
  const properties = Object.fromEntries(options.all('property', 'reader-property').map(parseAssignment));
  const { 'parse.key': parsesKey, 'key.separator': separator = '\t', ...others } = properties;
  const [other] = Object.keys(others);
  if (other !== undefined) throw new UsageError(`the property ${other} is not supported; see samsa produce --help`);
  const hasKeys = parsesKey?.trim().toLowerCase() === 'true';
  const connection = {
    servers: options.required('bootstrap-server', 'broker-list'),
    file: options.optional('command-config', 'producer.config'),
  };
  return whenConnected(connection, environment, async (session) => {
    let exitCode: number = ExitCode.OK;
    async function* lines() {
      let number = 0;
      for await (const line of createInterface({
        input: session.stdin,
        crlfDelay: Infinity,
        signal: session.signal(),
      })) {
        number += 1;
        if (hasKeys && !line.includes(separator)) {
          session.stderr.write(`No key separator found on line number ${number}: '${line}'\n`);
          exitCode = ExitCode.FAILED;
          return;
        }
        yield `${line}\n`;
      }
    }
    const stdin = Readable.from(lines(), { objectMode: false });
    await produce({ ...session, stdin }, topic, hasKeys ? { keyDelimiter: separator.replaceAll('\\', '\\\\') } : {});
    return exitCode;
  });
};
