import { supportedFeatures } from '../../metadata/features.ts';
import type { SupportedFeature } from '../context.ts';

/** Before ApiVersions v4, clients cannot decode features whose minimum level is 0 (KAFKA-17492). */
export function featuresFor(apiVersion: number): SupportedFeature[] {
  return supportedFeatures
    .filter(({ minSupportedVersion }) => apiVersion >= 4 || minSupportedVersion > 0)
    .map(({ name, minSupportedVersion, maxSupportedVersion }) => ({
      name,
      minVersion: minSupportedVersion,
      maxVersion: maxSupportedVersion,
    }));
}
