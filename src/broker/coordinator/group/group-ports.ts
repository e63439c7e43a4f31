import type { Clock } from '../../../common/platform/clock-port.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MemberGrace } from '../../../common/platform/member-grace.ts';
import type { Random } from '../../../common/platform/random.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { ShardTimers } from '../runtime/shard-timers.ts';
import type { GroupCoordinatorConfig } from './config.ts';
import type { GroupRecord } from './group-records.ts';
import type { RebalanceHistory } from './rebalance-history.ts';

/** What the groups of one __consumer_offsets partition get from the coordinator and its runtime. */
export class GroupPorts {
  readonly timers: ShardTimers<GroupRecord>;
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: GroupCoordinatorConfig;
  readonly random: Random;
  readonly grace: MemberGrace | undefined;
  readonly rebalances: RebalanceHistory;

  constructor(ports: GroupPorts) {
    this.timers = ports.timers;
    this.image = ports.image;
    this.clock = ports.clock;
    this.logger = ports.logger;
    this.config = ports.config;
    this.random = ports.random;
    this.grace = ports.grace;
    this.rebalances = ports.rebalances;
  }
}
