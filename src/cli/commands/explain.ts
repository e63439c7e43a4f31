/** Turns the failure of a command into a message and an exit code. */

import { KafkaError } from '../../../protocol/errors.ts';
import { identifyProtocol, isCertificateError } from '../../client/connection/advice.ts';
import { ClientConfigError } from '../../client/connection/client-config.ts';
import { MissingTopicError } from '../../client/errors.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { isTlsRecord } from '../../common/net/other-protocols.ts';
import { EncodingError } from '../../common/platform/decode-text.ts';
import { ExitCode } from '../exit-code.ts';
import { sentence } from '../sentence.ts';
import { UsageError } from './arguments.ts';

function likelyCause(failure: ConnectionError): string {
  if (isCertificateError(failure)) return "The broker's certificate was rejected.";
  // A listener with TLS or SASL may close a plaintext connection without a response.
  if (failure.isClosedByPeer) {
    return 'If it requires TLS or SASL, use -X or --command-config.';
  }
  return 'Is a broker running there?';
}

export function isAbort(failure: unknown): boolean {
  return failure instanceof Error && failure.name === 'AbortError';
}

/** Returns the message and the exit code for a failed command. */
export function explain(failure: unknown, program = 'samsa'): { text: string; code: number } {
  if (failure instanceof UsageError || failure instanceof ClientConfigError || failure instanceof EncodingError) {
    return { text: failure.message, code: ExitCode.USAGE };
  }
  if (isAbort(failure)) {
    return { text: 'interrupted before the command was complete', code: ExitCode.FAILED };
  }
  if (failure instanceof KafkaError) {
    const hint = failure instanceof MissingTopicError ? `. List the topics with \`${program} topic list\`.` : '';
    return { text: `${failure.error}: ${failure.message}${hint}`, code: ExitCode.FAILED };
  }
  if (failure instanceof ConnectionError) {
    if (failure.received !== undefined) {
      const how = isTlsRecord(failure.received) ? ' Use -X or --command-config.' : '';
      return { text: `${failure.message}. ${identifyProtocol(failure)}${how}`, code: ExitCode.FAILED };
    }
    const why = failure.cause instanceof Error ? `: ${failure.cause.message}` : '';
    const hint = `${likelyCause(failure)} Run \`${program} doctor HOST:PORT\` to diagnose.`;
    return { text: `${failure.message}${why}. ${hint}`, code: ExitCode.FAILED };
  }
  const { text, isOurBug } = sentence(failure);
  const stack = isOurBug && failure instanceof Error ? `\n${failure.stack}` : '';
  return { text: `${text}${stack}`, code: ExitCode.FAILED };
}
