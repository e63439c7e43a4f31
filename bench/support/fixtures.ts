/** Runs programs that use the pytest fixture or the JUnit extension of a checkout, with its built CLI as the executable. */
import { cpSync, globSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { type Command, samsaScript } from '../../compat-tests/harness/commands.ts';
import { cache, folder, once, pythonWith, run } from '../../compat-tests/harness/install.ts';
import { jarsOf } from '../../compat-tests/harness/java/jvm.ts';
import { root } from '../../scripts/common/project.mjs';

export interface Program {
  readonly command: Command;
  readonly env: NodeJS.ProcessEnv;
}

/** The variable through which both fixtures find Samsa. */
export function executable(node = process.execPath, script = samsaScript()): NodeJS.ProcessEnv {
  const path = join(cache, 'bench-samsa');
  writeFileSync(path, `#!/bin/sh\nexec '${node}' '${script}' "$@"\n`, { mode: 0o755 });
  return { SAMSA_EXECUTABLE: path };
}

/** @param clients the folders of `compat-tests/clients/` whose libraries the program imports */
export function pythonProgram(clients: readonly string[], ...args: string[]): Program {
  const libraries = clients.flatMap((client) =>
    globSync(join(dirname(pythonWith(`clients/${client}`)), '../lib/*/site-packages')),
  );
  const path = [join(root, 'integrations', 'python', 'src'), ...libraries].join(delimiter);
  const env = { PYTHONPATH: path, PYTHONPYCACHEPREFIX: join(cache, 'bench-pycache') };
  return { command: [pythonWith('packaging/python'), ...args], env };
}

/** Runs a class of `bench/waits/` or `bench/test-file/` in a JVM with default options. */
export function javaProgram(...args: string[]): Program {
  const extension = join(root, 'integrations', 'jvm');
  const pom = join(extension, 'pom.xml');
  const extensionJars = jarsOf('../integrations/jvm/pom.xml');
  const kafkaJars = jarsOf('features/transactions/streams.pom.xml');
  const classes = join(cache, 'bench-junit');
  const sources = [
    ...globSync([join(extension, 'src/main/**/*.java'), join(root, 'bench/{waits,test-file}/**/*.java')]),
    folder('packaging/jvm', 'RunTests.java'),
  ];
  once('bench-junit', [pom, ...sources], classes, () => {
    rmSync(classes, { recursive: true, force: true });
    const classPath = [extensionJars, kafkaJars].join(delimiter);
    run('javac', ['-J-XX:TieredStopAtLevel=1', '-proc:none', '-cp', classPath, '-d', classes, ...sources]);
    cpSync(join(extension, 'src', 'main', 'resources'), classes, { recursive: true });
  });

  // With Spring on the class path, the extension would act as `@EmbeddedKafka`.
  const junit = globSync(join(dirname(extensionJars), '{junit,opentest4j,apiguardian}*.jar'));
  return { command: ['java', '-cp', [classes, ...junit, kafkaJars].join(delimiter), ...args], env: {} };
}
