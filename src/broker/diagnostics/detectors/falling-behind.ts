import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, perSecond, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence } from '../evidence.ts';
import { type Detection, type Detector, found, seconds } from './detector.ts';

type RisingLag = Evidence['risingLags'][number];

/** The share of a topic's lag from which one partition is the cause. */
const HOT_SHARE = 0.75;

/** A group commits, but its lag in a topic has risen for minutes. */
export const fallingBehind: Detector = ({ risingLags }) => risingLags.map(describe);

function describe(rising: RisingLag): Detection {
  const { groupId, topic, lags, forMs, inPerSecond, outPerSecond } = rising;
  const lag = lags.reduce((sum, each) => sum + each, 0);
  const hot = lags.length > 1 ? lags.findIndex((each) => each > HOT_SHARE * lag) : -1;
  const where = hot < 0 ? '' : ` ${lags[hot]} of that is in ${partitionName({ topic, partition: hot })}.`;
  const text =
    `Group ${groupId} is falling behind: ${topic} receives ${perSecond(inPerSecond)}, and the group handles ` +
    `${perSecond(outPerSecond)}. Its lag has risen for ${seconds(forMs)}, to ${lag}.${where}`;

  const advice = adviceFor(rising, hot >= 0);
  const commands = [suggest('Watch its progress', shellCommand`samsa group describe ${groupId} --watch`)];
  const partition = hot < 0 ? null : hot;
  return found(undefined, {
    code: 'falling-behind',
    status: 'warning',
    groupId,
    topic,
    partition,
    text,
    advice,
    commands,
  });
}

function adviceFor({ isShare, members, lags, inPerSecond, outPerSecond }: RisingLag, isHot: boolean): string {
  const needed = Math.ceil((members * inPerSecond) / outPerSecond);
  if (isShare) return 'Add workers, or make the handler faster.';
  if (isHot) {
    const relief = members > 0 && members < lags.length ? ' More members can take over its other partitions.' : '';
    return `Only one member reads a partition. Spread the keys more evenly, or make the handler of that member faster.${relief}`;
  }
  if (members === 0) return 'Make the handler faster, or spread the partitions over more consumers.';

  const has = `It has ${count(members, 'member')} for ${count(lags.length, 'partition')}`;
  if (members >= lags.length) {
    return `${has}, so more members would be idle. Make the handler faster, or add partitions and then members.`;
  }
  return needed <= lags.length
    ? `${has}. Run at least ${needed} members, or make the handler faster.`
    : `${has}. Run ${lags.length} members, and also make the handler faster or add partitions.`;
}
