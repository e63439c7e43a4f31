import type { LogLevelName } from '../../common/platform/logging/logger-levels.ts';
import type { BrokerConfig } from './broker-config.ts';

const ROOT_LOG_LEVELS: Readonly<Record<string, LogLevelName>> = {
  debug: 'DEBUG',
  info: 'INFO',
  warn: 'WARN',
  error: 'ERROR',
  silent: 'FATAL',
};

/** Maps `samsa.log.level` to Kafka's level names. Nothing is logged at FATAL, so it stands for `silent`. */
export function rootLogLevel({ samsaLogLevel }: BrokerConfig): LogLevelName {
  return ROOT_LOG_LEVELS[samsaLogLevel] ?? 'INFO';
}
