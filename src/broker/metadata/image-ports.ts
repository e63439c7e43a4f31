import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { MetadataImage } from './image/image.ts';

/** What a component needs to act as this node on the current cluster metadata. */
export interface ImagePorts {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
}
