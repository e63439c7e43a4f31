/**
 * The byte positions of the batch header fields, and the bits of the attributes field. All batch formats have the same
 * layout up to the magic byte.
 */

/** The length of the offset and size fields that precede every batch and legacy message. */
export const LOG_OVERHEAD_BYTES = 12;
/** The size of the magic 2 header, including `LOG_OVERHEAD_BYTES`. */
export const BATCH_HEADER_BYTES = 61;

export const LENGTH = 8;
export const PARTITION_LEADER_EPOCH = 12;
export const MAGIC = 16;
export const CRC = 17;
/**
 * The position of the attributes field, which is the first field that the CRC covers. The CRC excludes the base offset
 * and the leader epoch, because the broker overwrites them.
 */
export const ATTRIBUTES = 21;
export const LAST_OFFSET_DELTA = 23;
export const BASE_TIMESTAMP = 27;
export const MAX_TIMESTAMP = 35;
export const PRODUCER_ID = 43;
export const PRODUCER_EPOCH = 51;
export const BASE_SEQUENCE = 53;
export const COUNT = 57;

export const LEGACY_CRC = 12;
export const LEGACY_ATTRIBUTES = 17;
export const LEGACY_TIMESTAMP = 18;

export const COMPRESSION_MASK = 0x07;
export const LOG_APPEND_TIME_FLAG = 0x08;
export const TRANSACTIONAL_FLAG = 0x10;
export const CONTROL_FLAG = 0x20;
export const DELETE_HORIZON_FLAG = 0x40;
