/** Intentional differences from Apache Kafka, keyed by exchange name. Each function rewrites the expected lines. */
export const knownDifferences: Record<string, (lines: string[]) => string[]> = {
  // Apache Kafka closes the connection on a failed reauthentication handshake before sending the response.
  'session reauthentication': (lines) =>
    lines.map((line) =>
      line === 'handshake 1 GSSAPI: closed'
        ? 'handshake 1 GSSAPI: {"errorCode":33,"mechanisms":["PLAIN","SCRAM-SHA-256","SCRAM-SHA-512"]}'
        : line,
    ),
};
