/** The names of the balancing configs, which both brokers and clients read through DescribeConfigs. */

export const AUTO_BALANCE = 'samsa.auto.balance';
export const EXCLUDED_BROKERS = 'samsa.balance.excluded.brokers';
