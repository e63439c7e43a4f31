/**
 * Credentials that Samsa treats differently from Apache Kafka, by setup and credential. The suite checks that none gives
 * two credentials one principal, or trusts an issuer that Apache Kafka does not trust.
 */

export const REFUSED = 'refused';

interface Difference {
  /** Samsa's outcome. */
  readonly outcome: string;
  readonly reason: string;
  /** The commit from which Apache Kafka has this outcome too. The invariants hold against Kafka with that fix. */
  readonly fixedBy?: string;
}

const refused = (reason: string): Difference => ({ outcome: REFUSED, reason });

const ignoredSigner = refused('OpenSSL would take it for a CA, so it is ignored in a truststore that also has a CA.');

export const knownDifferences: Record<string, Record<string, Difference>> = {
  'subjects, RULE:^CN=(\\w+)\\s*?$/$1/,DEFAULT': {
    "'admin\\u000a'": {
      outcome: 'User:admin (super user)',
      reason: 'Apache Kafka 4.4.0 applies the rule by a second search, which stops before the line break.',
      fixedBy: '13a27b54158',
    },
  },
  'chains, which trusted certificates may issue others': {
    'issued by an issued certificate of version 1': refused('For OpenSSL, a CA of version 1 must be self-signed.'),
  },
  'chains, trusted signers without basic constraints': {
    'a self-signed certificate with keyCertSign': ignoredSigner,
    'an issued certificate with keyCertSign': ignoredSigner,
    'a self-signed certificate with the Netscape type of a CA': ignoredSigner,
    'an issued certificate with the Netscape type of a CA': ignoredSigner,
  },
  'chains, validity and extensions': {
    'expired, and in the truststore': refused('OpenSSL checks the dates of trusted certificates, and Java does not.'),
    'issued by an expired root': refused('OpenSSL checks the dates of trusted certificates, and Java does not.'),
    'issued by a CA for servers': refused("OpenSSL applies a CA's extended key usage to the certificates below it."),
    'for any extended key usage': refused('OpenSSL requires clientAuth to be named.'),
    'with the subject of its CA': refused('Without key IDs, OpenSSL takes the certificate for a self-signed one.'),
    'for key agreement only': {
      outcome: 'User:CN=bob',
      reason: 'OpenSSL accepts a client key for signatures or for key agreement, and Java only the former.',
    },
  },
  'chains, two trusted CAs have the same name': {
    'issued by the second, without key IDs': refused('Without key IDs, OpenSSL tries only one CA of that name.'),
  },
  'OAuth, signed tokens': {
    "'zo\\ud800'": refused('An unpaired surrogate has no UTF-8 form. Apache Kafka forwards the name as `zo?`.'),
  },
};
