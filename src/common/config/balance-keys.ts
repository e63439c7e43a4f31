/** Keys of DescribeConfigs that brokers and clients need for balancing. */

export const AUTO_BALANCE = 'samsa.auto.balance';
export const EXCLUDED_BROKERS = 'samsa.balance.excluded.brokers';
