/** Runs a Java program that reads commands from its standard input, one per line, and responds to each. */
import { quickJvm } from './jvm.mjs';
import { startService } from './service.mjs';

/**
 * @param options additional JVM options
 * @param args program arguments
 */
export function startJavaService(classPath, mainClass, options = [], args = []) {
  return startService('Kafka', ['java', ...quickJvm, ...options, '-cp', classPath, mainClass, ...args]);
}
