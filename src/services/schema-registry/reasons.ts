/**
 * Extracts the reasons why a schema is incompatible from the messages that a compatibility check returns in Confluent's
 * format. The console also uses this module, so it must not import any other.
 */
export function reasonsOf(messages: readonly string[]): string[] {
  const version = messages.flatMap((message) => /^\{oldSchemaVersion: (\d+)\}$/.exec(message)?.[1] ?? [])[0];
  return messages
    .filter((message) => !/^\{(oldSchemaVersion|oldSchema|compatibility):/.test(message))
    .map((message) => /^\{errorType:'\w+', description:'(.*)'\}$/s.exec(message)?.[1] ?? message)
    .map((reason) => (version === undefined ? reason : `Version ${version}: ${reason}`));
}
