/** Shows how much of a tiered topic's data is in local storage and how much is in remote storage. */
import type { Partition, TopicDetails } from '../api/topics.ts';
import { bytes, count } from '../format/numbers.ts';
import type { Column } from '../parts/data-table.tsx';

type Tiers = NonNullable<TopicDetails['tiers']>;

export function TierSizes({ tiers: { localBytes, remoteBytes, failure } }: { readonly tiers: Tiers }) {
  const size = (value: number | null): string => (value === null ? 'unknown' : bytes(value));
  return (
    <>
      <p className="muted">
        On the leaders’ disks: {size(localBytes)}. In remote storage: {size(remoteBytes)}.
      </p>
      {failure !== null && (
        <p className="failure">Remote storage is failing, so local disks are filling up: {failure}.</p>
      )}
    </>
  );
}

export function tierColumns(tiers: Tiers): Column<Partition>[] {
  const places = new Map(tiers.partitions.map((each) => [each.partition, each]));
  return [
    { title: 'Remote offsets', cell: ({ partition, earliest }) => range(earliest, places.get(partition)?.remoteEnd) },
    { title: 'Local offsets', cell: ({ partition, latest }) => range(places.get(partition)?.localStart, latest) },
  ];
}

function range(start: number | null | undefined, end: number | null | undefined): string {
  return start == null || end == null || end <= start ? '–' : `${count(start)} to ${count(end - 1)}`;
}
