/** A Java program that responds to each line on its standard input. */
import { quickJvm } from './jvm.mjs';
import { startService } from './service.mjs';

/**
 * @param options additional JVM options
 * @param args program arguments
 */
export function startJavaService(classPath, mainClass, options = [], args = []) {
  return startService('Kafka', ['java', ...quickJvm, ...options, '-cp', classPath, mainClass, ...args]);
}
