/** Starts `Writer.java`, which writes numbered records to every partition, and verifies them later. */
import { compileJava, startJavaService } from '../harness/java/jvm.ts';
import type { Service } from '../harness/service.ts';

interface WriterOptions {
  /** Producer configs, as `key=value`. */
  readonly configs?: readonly string[];
  /** JVM options. */
  readonly java?: string[];
}

export function startWriter(address: string, { configs = [], java = [] }: WriterOptions = {}): Service {
  return startJavaService(compileJava('cluster', ['Copier', 'Writer']), 'Writer', java, [address, ...configs]);
}
