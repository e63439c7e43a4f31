import type { LogLevelName } from '../../common/platform/logging/logger-levels.ts';
import type { BrokerConfig } from './broker-config.ts';

const ROOT_LOG_LEVELS: Readonly<Record<string, LogLevelName>> = {
  debug: 'DEBUG',
  info: 'INFO',
  warn: 'WARN',
  error: 'ERROR',
  silent: 'FATAL',
};

/** Maps `samsa.log.level` to Kafka's level names. `silent` maps to FATAL, since nothing is logged at that level. */
export function rootLogLevel({ samsaLogLevel }: BrokerConfig): LogLevelName {
  return ROOT_LOG_LEVELS[samsaLogLevel] ?? 'INFO';
}
