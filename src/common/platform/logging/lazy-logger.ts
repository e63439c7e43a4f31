import type { Logger } from './logger.ts';

/** Returns a logger that calls `create` when it, or one of its children, logs the first line. */
export function lazyLogger(create: () => Logger): Logger {
  let created: Logger | undefined;
  const logger = (): Logger => {
    created ??= create();
    return created;
  };
  return {
    debug: (fields, message) => logger().debug(fields, message),
    info: (fields, message) => logger().info(fields, message),
    warn: (fields, message) => logger().warn(fields, message),
    error: (fields, message) => logger().error(fields, message),
    child: (fields) => lazyLogger(() => logger().child(fields)),
  };
}
