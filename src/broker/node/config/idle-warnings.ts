import type { Logger } from '../../../common/platform/logging/logger.ts';
import { warningsAboutAltered } from '../../config/warnings.ts';

/** Warns once about each changed config that has no effect. Call it with all changed configs. */
export function idleWarnings(logger: Pick<Logger, 'warn'>): (altered: ReadonlySet<string>) => void {
  const said = new Set<string>();
  return (altered) => {
    const warnings = warningsAboutAltered([...altered].filter((key) => !said.has(key)));
    for (const key of altered) said.add(key);
    for (const warning of warnings) logger.warn({}, warning);
  };
}
