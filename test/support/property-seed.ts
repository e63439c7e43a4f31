/**
 * Gives property-based tests a fixed seed, so that the gate is deterministic. `npm test -- --properties` tries a new one,
 * and PROPERTY_SEED repeats the seed of a failure.
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.PROPERTY_SEED ?? 1) });
