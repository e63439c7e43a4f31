/**
 * UpdateFeatures (KIP-584, KIP-778): changes feature levels atomically, so that either all updates are applied or none
 * are.
 */
import { UpgradeType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { UPDATE_FEATURES } from '../../../protocol/schema/57-update-features.ts';
import { handler } from './handler.ts';

export const updateFeatures = handler({
  api: UPDATE_FEATURES,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',

  async handle({ featureUpdates, validateOnly }, { apiVersion }, broker) {
    const updates = featureUpdates.map(({ feature, maxVersionLevel, allowDowngrade, upgradeType }) => {
      const downgrade = allowDowngrade ? UpgradeType.SAFE_DOWNGRADE : UpgradeType.UPGRADE;
      return { feature, level: maxVersionLevel, upgradeType: apiVersion === 0 ? downgrade : upgradeType };
    });
    try {
      await broker.controller.updateFeatures({ updates, validateOnly });
    } catch (failure) {
      if (!(failure instanceof KafkaError) || failure.error !== 'INVALID_UPDATE_VERSION') throw failure;
      const message = `no feature was changed: ${failure.message}`;
      throw new KafkaError(failure.error, message, { cause: failure });
    }
    const results = updates.map(({ feature }) => ({ feature, errorCode: ErrorCode.NONE, errorMessage: 'NONE' }));
    return { errorCode: ErrorCode.NONE, errorMessage: null, ...(apiVersion < 2 ? { results } : {}) };
  },
});
