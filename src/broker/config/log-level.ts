import type { LogLevelName } from '../../common/platform/logging/logger-levels.ts';
import type { BrokerConfig } from './broker-config.ts';

const ROOT_LOG_LEVELS: Readonly<Record<string, LogLevelName>> = {
  debug: 'DEBUG',
  info: 'INFO',
  warn: 'WARN',
  error: 'ERROR',
  silent: 'FATAL',
};

/** `samsa.log.level` with Kafka's level names. Nothing is logged at FATAL, so this level means silence. */
export function rootLogLevel({ samsaLogLevel }: BrokerConfig): LogLevelName {
  return ROOT_LOG_LEVELS[samsaLogLevel] ?? 'INFO';
}
