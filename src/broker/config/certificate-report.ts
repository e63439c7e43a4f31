/** DescribeConfigs of a broker returns the findings about its expiring certificates under this key, as JSON (ADR 0054). */
export const CERTIFICATE_REPORT = 'samsa.report.certificates';
