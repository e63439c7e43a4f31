/** Keys of DescribeConfigs that brokers and clients need for balancing. */

/** A report (ADR 0054). The broker that balances answers with a `Finding` as JSON, other brokers of Samsa with `null`. */
export const AUTO_BALANCE_REPORT = 'samsa.auto.balance.status';
export const AUTO_BALANCE = 'samsa.auto.balance';
export const EXCLUDED_BROKERS = 'samsa.balance.excluded.brokers';
