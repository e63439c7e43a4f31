import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, perSecond, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence } from '../evidence.ts';
import { nameOf, type Sender } from '../libraries.ts';
import { type Detection, type Detector, found, seconds } from './detector.ts';

type RisingLag = Evidence['risingLags'][number];

/** A partition that receives this many times as much as the average of the others has too many of the keys. */
const SKEW = 2;

/** A group commits, but its lag in a partition, or in a whole topic, has risen for minutes. */
export const fallingBehind: Detector = ({ risingLags, groups }) =>
  risingLags.map((rising) => {
    const { partitions = [] } = groups.find(({ groupId }) => groupId === rising.groupId) ?? {};
    const worst = partitions.find(
      ({ topic, partition }) => topic === rising.topic && partition === rising.worst.partition,
    );
    return describe(rising, worst?.owner?.client);
  });

function describe(rising: RisingLag, client: Sender | undefined): Detection {
  const { groupId, topic, partitionCount, growing, worst } = rising;
  const reader = client === undefined ? 'the group' : nameOf(client);
  const isLocal = 2 * growing <= partitionCount;
  return found(client, {
    code: 'falling-behind',
    status: 'warning',
    groupId,
    topic,
    partition: isLocal && growing === 1 ? worst.partition : null,
    text: textFor(rising, reader),
    advice: rising.isShare
      ? 'Add workers, or make the handler faster.'
      : isLocal
        ? forPartition(rising)
        : forGroup(rising),
    commands: [suggest('Watch its progress', shellCommand`samsa group describe ${groupId} --watch`)],
  });
}

function textFor({ groupId, topic, partitionCount, growing, total, worst }: RisingLag, reader: string): string {
  const name = partitionName({ topic, partition: worst.partition });
  const rates = `receives ${perSecond(worst.inPerSecond)}, and ${reader} handles ${perSecond(worst.outPerSecond)}`;
  if (worst.forMs !== null && (growing === 1 || total.forMs === null)) {
    const others = growing > 1 ? ` It is also behind in ${count(growing - 1, 'other partition')}.` : '';
    return (
      `Group ${groupId} is falling behind: ${name} ${rates}. ` +
      `Its lag there has risen for ${seconds(worst.forMs)}, to ${worst.lag}.${others}`
    );
  }

  const detail = partitionCount > 1 && worst.inPerSecond > worst.outPerSecond ? ` At worst, ${name} ${rates}.` : '';
  return (
    `Group ${groupId} is falling behind: ${topic} receives ${perSecond(total.inPerSecond)}, and the group handles ` +
    `${perSecond(total.outPerSecond)}. Its lag has risen for ${seconds(total.forMs ?? 0)}, to ${total.lag}.${detail}`
  );
}

function forPartition({ members, partitionCount, total, worst }: RisingLag): string {
  const factor = worst.inPerSecond / worst.outPerSecond;
  if (worst.outPerSecond === 0) return 'Nothing is committed in that partition. Check whether its handler is stuck.';

  const needed = factor > 1 ? `, and it must be ${Number(factor.toPrecision(factor < 1.1 ? 3 : 2))} times as fast` : '';
  const othersIn = (total.inPerSecond - worst.inPerSecond) / (partitionCount - 1);
  const fix = worst.inPerSecond > SKEW * othersIn ? 'Spread the keys more evenly, or make' : 'Make';
  const relief = members > 0 && members < partitionCount ? ' More members can take over its other partitions.' : '';
  return `Only one member reads a partition${needed}. ${fix} the handler of that member faster.${relief}`;
}

function forGroup({ members, partitionCount, total }: RisingLag): string {
  if (members === 0) return 'Make the handler faster, or spread the partitions over more consumers.';

  const has = `It has ${count(members, 'member')} for ${count(partitionCount, 'partition')}`;
  if (members >= partitionCount) {
    return `${has}, so more members would be idle. Make the handler faster, or add partitions and then members.`;
  }
  const needed = Math.max(members + 1, Math.ceil((members * total.inPerSecond) / total.outPerSecond));
  return needed <= partitionCount
    ? `${has}. Run at least ${needed} members, or make the handler faster.`
    : `${has}. Run ${partitionCount} members, and also make the handler faster or add partitions.`;
}
