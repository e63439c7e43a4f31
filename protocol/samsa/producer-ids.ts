/** The reserved ranges of producer IDs. Controllers allocate IDs sequentially from 0, and never reach them. */

/** From 2^50: retired. Older logs have one such ID per batch of an HTTP request with an idempotency key (ADR 0015). */
const FIRST_RETIRED_PRODUCER_ID = 2 ** 50;
/** From 2^51: conditional appends (ADR 0055). */
const FIRST_CONDITIONAL_PRODUCER_ID = 2 ** 51;
/** From 2^52: batches that a mirror or a restore has copied (ADR 0093). */
const FIRST_MIRRORED_PRODUCER_ID = 2 ** 52;
/** The part of that range for each cluster that the batches have passed through. There is room for 4,096. */
const IDS_PER_GENERATION = 2 ** 40;

/**
 * Maps a source producer ID to the ID under which its mirrored batches are stored. An ID that the source has itself
 * copied moves on by one generation, so that it stays distinct from the source's own producers. Apply it only once.
 */
export function mirroredProducerId(producerId: number): number {
  if (producerId < 0) return producerId;
  const shift = isMirroredProducerId(producerId) ? IDS_PER_GENERATION : 0;
  return (
    FIRST_MIRRORED_PRODUCER_ID + (((producerId % FIRST_MIRRORED_PRODUCER_ID) + shift) % FIRST_MIRRORED_PRODUCER_ID)
  );
}

export function isMirroredProducerId(producerId: number): boolean {
  return producerId >= FIRST_MIRRORED_PRODUCER_ID;
}

/** Whether a controller may have allocated the ID to a producer. */
export function isAllocatedProducerId(producerId: number): boolean {
  return producerId >= 0 && producerId < FIRST_RETIRED_PRODUCER_ID;
}

/** The producer ID that all writers use who saw a log end at `offset`. */
export function conditionalProducerId(offset: number): number {
  return FIRST_CONDITIONAL_PRODUCER_ID + offset;
}

/** Whether the ID is in the retired range, in this cluster or in one that the batch was copied from. */
export function isRetiredProducerId(producerId: number): boolean {
  const original = producerId % FIRST_MIRRORED_PRODUCER_ID;
  return original >= FIRST_RETIRED_PRODUCER_ID && original < FIRST_CONDITIONAL_PRODUCER_ID;
}
