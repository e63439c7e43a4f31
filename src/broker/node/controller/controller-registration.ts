import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MetadataNode } from '../../metadata/metadata-node.ts';
import type { ControllerChannel } from './controller-channel.ts';

/**
 * Registers this node's controller in the metadata, even as a standby. Tools discover controllers there, and a
 * metadata.version upgrade checks what all of them support. Corresponds to Kafka's `ControllerRegistrationManager`.
 */
export function registerController(
  metadata: MetadataNode,
  channel: Pick<ControllerChannel, 'registerController'>,
  logger: Logger,
): Promise<void> {
  let isInFlight = false;
  return metadata.addListener((image) => {
    const registration = metadata.controller.missingRegistration(image);
    if (registration === undefined || isInFlight) return;
    isInFlight = true;
    channel
      .registerController(registration)
      .catch((err: unknown) =>
        logger.warn({ err }, 'failed to register this controller; retrying after the next metadata change'),
      )
      .finally(() => {
        isInFlight = false;
      });
  });
}
