/** `kafka-console-producer`. */
import { createInterface } from 'node:readline';
import { PassThrough, pipeline, Readable } from 'node:stream';
import { parseAssignment, UsageError } from '../../../src/cli/commands/arguments.ts';
import { clientProperties } from '../../../src/cli/commands/client-properties.ts';
import { produce } from '../../../src/cli/commands/produce.ts';
import { ExitCode } from '../../../src/cli/exit-code.ts';
import { utf8Chunks } from '../../../src/common/platform/decode-text.ts';
import { CONNECTION, Options, type Tool, whenConnected } from './options.ts';

/** Kafka 4 has removed or deprecated these names, but Compose files for older images use them. */
const OLD_NAMES = ['broker-list=', 'producer.config=', 'producer-property=', 'property='];
const OPTIONS = ['topic=', 'sync', 'command-property=', 'reader-property='];
/** Ignoring these producer properties would change what is written, or to which partition. */
const UNSUPPORTED = ['partitioner.class', 'partitioner.ignore.keys', 'interceptor.classes', 'transactional.id'];
const READER_DEFAULTS = {
  'parse.key': 'false',
  'key.separator': '\t',
  'parse.headers': 'false',
  'headers.delimiter': '\t',
  'headers.separator': ',',
  'headers.key.separator': ':',
};

export const consoleProducer: Tool = (args, environment) => {
  const options = new Options(args, [...CONNECTION, ...OPTIONS, ...OLD_NAMES]);
  const topic = options.required('topic');
  const given = Object.fromEntries(options.all('property', 'reader-property').map(parseAssignment));
  const format = { ...READER_DEFAULTS, ...given };
  const file = options.optional('command-config', 'producer.config');
  const set = options.all('command-property', 'producer-property');
  const properties = clientProperties({ set, ...(file !== undefined && { commandConfig: file }) }, environment.env);
  const other =
    Object.keys(given).find((key) => !(key in READER_DEFAULTS)) ??
    UNSUPPORTED.find((key) => set.some((each) => each.startsWith(`${key}=`)));
  if (other !== undefined) throw new UsageError(`the property ${other} is not supported; see samsa produce --help`);
  const connection = { servers: options.required('bootstrap-server', 'broker-list'), file, properties };
  return whenConnected(connection, environment, async (session) => {
    let exitCode: number = ExitCode.OK;
    const decode = (chunks: AsyncIterable<Buffer | string>) => utf8Chunks(chunks, 'standard input');
    // A failure also fails the iteration below, so the callback has nothing to do.
    const input = pipeline(session.stdin, decode, new PassThrough(), () => {});
    async function* lines() {
      let number = 0;
      for await (const line of createInterface({ input, crlfDelay: Infinity, signal: session.signal() })) {
        number += 1;
        const { missing } = parseLine(line, format);
        if (missing !== undefined) {
          session.stderr.write(`Line ${number} has no ${missing}: '${line}'\n`);
          exitCode = ExitCode.FAILED;
          return;
        }
        yield `${line}\n`;
      }
    }
    const stdin = Readable.from(lines(), { objectMode: false });
    const produceCode = await produce({ ...session, stdin }, topic, [], {
      // Samsa's producer always waits for a response.
      acks: (properties.get('acks') ?? 'all').trim().replace(/^0$/, '1'),
      // The lines have been decoded above.
      delimiter: '\\n',
      batchMessages: options.has('sync') ? 1 : undefined,
      parseLine: (line) => parseLine(line.toString(), format).message,
    }).finally(() => {
      // Open input would keep the process alive after an error or Ctrl-C.
      input.destroy();
      if (session.stdin instanceof Readable) session.stdin.destroy();
    });
    return produceCode === ExitCode.OK ? exitCode : produceCode;
  });
};

/** Splits a line as Kafka's `LineMessageReader` does. `missing` names the first separator that the line lacks. */
function parseLine(line: string, format: typeof READER_DEFAULTS) {
  const missing: string[] = [];
  const split = (text: string, separator: string, name: string): [string, string] => {
    const at = text.indexOf(separator);
    if (at < 0) missing.push(name);
    return [text.slice(0, at), text.slice(at + separator.length)];
  };
  const has = (part: 'key' | 'headers') => format[`parse.${part}`].trim().toLowerCase() === 'true';
  const [head, rest] = has('headers') ? split(line, format['headers.delimiter'], 'headers delimiter') : [null, line];
  const [key, value] = has('key') ? split(rest, format['key.separator'], 'key separator') : [null, rest];
  const pairs = head?.split(new RegExp(format['headers.separator'])) ?? [];
  while (pairs.length > 1 && pairs.at(-1) === '') pairs.pop();
  const headers = pairs
    .map((pair) => split(pair, format['headers.key.separator'], 'header key separator'))
    .map(([name, text]) => ({ key: name, value: text }));
  return { message: { key, value, headers }, missing: missing[0] };
}
