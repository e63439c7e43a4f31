/** Formats a record of `__remote_log_metadata` as the `toString` methods of Kafka's classes do. */
import type { RemoteRecord, SegmentState } from '../../broker/tier/metadata/records.ts';

const STATE_NAMES: Readonly<Record<SegmentState, string>> = {
  copyStarted: 'COPY_SEGMENT_STARTED',
  copyFinished: 'COPY_SEGMENT_FINISHED',
  deleteStarted: 'DELETE_SEGMENT_STARTED',
  deleteFinished: 'DELETE_SEGMENT_FINISHED',
};

export function remoteMetadataText({ type, value }: RemoteRecord): string {
  const { brokerId, eventTimestampMs } = value;
  const topicIdPartition = `${value.topicId}:${value.topic}-${value.partition}`;
  if (type === 'partitionDeletion') {
    const state = `DELETE_PARTITION_${value.state.toUpperCase()}`;
    return text('RemotePartitionDeleteMetadata', {
      topicPartition: topicIdPartition,
      state,
      eventTimestampMs,
      brokerId,
    });
  }
  const remoteLogSegmentId = text('RemoteLogSegmentId', { topicIdPartition, id: value.id });
  const custom = value.customMetadata;
  const customMetadata = custom === null ? 'Optional.empty' : `Optional[CustomMetadata{${custom.length} bytes}]`;
  const state = STATE_NAMES[value.state];
  if (type === 'update') {
    return text('RemoteLogSegmentMetadataUpdate', {
      remoteLogSegmentId,
      customMetadata,
      state,
      eventTimestampMs,
      brokerId,
    });
  }
  return text('RemoteLogSegmentMetadata', {
    remoteLogSegmentId,
    startOffset: value.startOffset,
    endOffset: value.endOffset,
    brokerId,
    maxTimestampMs: value.maxTimestampMs,
    eventTimestampMs,
    segmentLeaderEpochs: text(
      '',
      Object.fromEntries(value.leaderEpochs.map((each) => [each.leaderEpoch, each.offset])),
    ),
    segmentSizeInBytes: value.sizeBytes,
    customMetadata,
    state,
    txnIdxEmpty: value.txnIndexEmpty,
  });
}

function text(className: string, fields: Readonly<Record<string, string | number | boolean>>): string {
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${value}`);
  return `${className}{${pairs.join(', ')}}`;
}
