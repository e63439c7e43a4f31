/** DescribeConfigs keys that brokers and clients use for balancing. */

export const AUTO_BALANCE = 'samsa.auto.balance';
export const EXCLUDED_BROKERS = 'samsa.balance.excluded.brokers';
