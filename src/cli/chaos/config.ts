/** Reads the config file of `samsa chaos`: an init file that can also hold the command and any command-line option. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command } from 'commander';
import {
  type ChaosFlags,
  CONFIG_FILE,
  type CommandLine,
  type Config,
  linesToAdd,
  UntestableError,
} from '../../chaos/options.ts';
import { didYouMean } from '../../common/text/closest-name.ts';
import { validated } from '../../services/init/declarations.ts';
import type { InitState, InitTopic } from '../../services/init/init-state.ts';
import { fileSource, objectSource, type Source } from '../../services/init/source.ts';
import { addChaosOptions } from './flags.ts';

const INIT_KEYS = ['topics', 'configs', 'schemas', 'users', 'acls', 'backup'];
const OWN_KEYS = ['command', 'commands', ...INIT_KEYS];
const PATH_KEYS = ['init', 'junit', 'logs'];

/** A flag or command on the command line replaces the file's. */
export async function loadConfig(command: readonly string[], given: ChaosFlags): Promise<Config> {
  const file = given.config ?? CONFIG_FILE;
  if (given.config !== undefined && !existsSync(file)) throw new UntestableError(`--config ${file} does not exist`);
  const source = existsSync(file) ? await fileSource(file) : objectSource({});
  const entries = new Map<string, unknown>(Object.entries(Object(source.content)));
  const flags = { ...flagsIn(source, entries), ...given };
  const inline = { ...source, content: Object.fromEntries([...entries].filter(([key]) => INIT_KEYS.includes(key))) };
  if (entries.has('init') && INIT_KEYS.some((key) => entries.has(key))) {
    throw new UntestableError(`${source.locate(['init'])}: declare everything either in the init file or in this one`);
  }
  return {
    commands: command.length > 0 ? [command] : commandsIn(source, entries),
    flags,
    init: await initIn(flags.init === undefined ? inline : await fileSource(flags.init)),
    directory: resolve(source.directory),
  };
}

function flagsIn(source: Source, entries: ReadonlyMap<string, unknown>): ChaosFlags {
  const flags: ChaosFlags = {};
  for (const [key, value] of entries) {
    if (OWN_KEYS.includes(key)) continue;
    const reject = (message: string): never => {
      throw new UntestableError(`${source.locate([key])}: ${message.replace(/^error: /, '').trim()}`);
    };
    const parser = addChaosOptions(new Command()).configureOutput({ outputError: reject });
    const keys = [...OWN_KEYS, ...parser.options.map((option) => option.name())];
    const option = parser.options.find((each) => each.name() === key);
    if (option === undefined) return reject(`unknown key ${key}.${didYouMean(key, keys)}`);
    // YAML reads the version 4.0 as the number 4.
    if (key === 'kafka-version' && Number.isInteger(value)) reject(`put the version in quotes, as in '${value}.0'`);
    const named =
      key === 'state' && typeof value === 'object' && !Array.isArray(value) ? Object.entries(value ?? {}) : [];
    if (named.some(([name, command]) => !/^\w+$/.test(name) || typeof command !== 'string')) {
      reject('expected NAME: COMMAND, with only letters, digits and _ in the name');
    }
    const args = (named.length > 0 ? named.map((entry) => entry.join(': ')) : [value].flat()).flatMap((each) => {
      if (option.isBoolean()) {
        return each === true ? `--${key}` : each === false ? [] : reject('expected true or false');
      }
      if (typeof each === 'object') return reject(`${key} must be text; put it in quotes if it contains a colon`);
      return `--${key}=${PATH_KEYS.includes(key) ? resolve(source.directory, String(each)) : each}`;
    });
    const parsed = parser.parse(args, { from: 'user' }).opts();
    if (args.length > 1 && !Array.isArray(parsed[option.attributeName()])) reject(`${key} takes one value, not a list`);
    Object.assign(flags, parsed);
  }
  return flags;
}

function commandsIn(source: Source, entries: ReadonlyMap<string, unknown>): CommandLine[] {
  const commands = [entries.get('command'), ...[entries.get('commands')].flat()].filter((each) => each !== undefined);
  if (commands.length === 0) {
    throw new UntestableError(`there is no command after --. ${linesToAdd('command: java -jar service.jar')}`);
  }
  return commands.map((command) => {
    if (typeof command === 'string') return command;
    if (Array.isArray(command) && command.length > 0) return command.map(String);
    throw new UntestableError(`${source.locate(['command'])}: a command must be a shell line or a list of arguments`);
  });
}

/** Extracts the broker's initial state. Paths are made absolute, because the broker does not know where the file is. */
async function initIn(source: Source): Promise<InitState> {
  const { backup, schemas = [], users = [], ...rest } = await validated(source);
  if (backup !== undefined) {
    throw new UntestableError(
      `${source.locate(['backup'])}: chaos cannot start from a backup, because it releases the declared records itself, ` +
        'before, during and after each fault. Save them with samsa consume --json --decode, and use recordsFile',
    );
  }

  const absolute = (path: string): string => resolve(source.directory, path);
  const withAbsolutePaths = (schema: NonNullable<InitTopic['valueSchema']>) => ({
    ...schema,
    ...(schema.file !== undefined && { file: absolute(schema.file) }),
    ...(schema.importPaths && { importPaths: schema.importPaths.map(absolute) }),
  });
  const topics = rest.topics?.map((topic) => ({
    ...topic,
    ...(topic.keySchema && { keySchema: withAbsolutePaths(topic.keySchema) }),
    ...(topic.valueSchema && { valueSchema: withAbsolutePaths(topic.valueSchema) }),
  }));
  return {
    ...rest,
    ...(topics && { topics }),
    schemas: schemas.map((each) => (each.file ? { ...each, file: absolute(each.file) } : each)),
    users: users.map((each) => (each.passwordFile ? { ...each, passwordFile: absolute(each.passwordFile) } : each)),
  };
}
