import type { Logger } from '../../../common/platform/logging/logger.ts';
import { warningsAboutAltered } from '../../config/warnings.ts';

/** Warns once about each dynamic config that has no effect. Call the result with all altered keys. */
export function idleWarnings(logger: Pick<Logger, 'warn'>): (altered: ReadonlySet<string>) => void {
  const warned = new Set<string>();
  return (altered) => {
    const warnings = warningsAboutAltered([...altered].filter((key) => !warned.has(key)));
    for (const key of altered) warned.add(key);
    for (const warning of warnings) logger.warn({}, warning);
  };
}
