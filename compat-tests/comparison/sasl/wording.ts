/**
 * Replaces each distinct error message of an exchange with a number. Samsa words its messages itself, but it must not
 * let a client distinguish failures that Apache Kafka reports alike, such as an unknown user and a wrong password.
 */
export function withNumberedMessages(lines: readonly string[]): string[] {
  const messages: string[] = [];
  return lines.map((line) =>
    line.replace(/(?<="errorMessage":")[^"]+/, (message) => {
      if (!messages.includes(message)) messages.push(message);
      return `message ${messages.indexOf(message) + 1}`;
    }),
  );
}
