import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MetadataNode } from '../../metadata/metadata-node.ts';
import type { ControllerChannel } from './controller-channel.ts';

/**
 * Registers this node's controller in the metadata, even while another one is active. Tools find the controllers there,
 * and an upgrade of metadata.version checks what all of them support. Corresponds to Kafka's
 * `ControllerRegistrationManager`.
 */
export function registerController(
  metadata: MetadataNode,
  channel: Pick<ControllerChannel, 'registerController'>,
  logger: Logger,
): Promise<void> {
  let isUnderWay = false;
  return metadata.addListener((image) => {
    const registration = metadata.controller.missingRegistration(image);
    if (registration === undefined || isUnderWay) return;
    isUnderWay = true;
    channel
      .registerController(registration)
      .catch((err: unknown) =>
        logger.warn({ err }, 'registering this controller failed; retrying after the next metadata change'),
      )
      .finally(() => {
        isUnderWay = false;
      });
  });
}
