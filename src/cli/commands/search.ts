/** Implements `--search`. As in the console, messages with a schema are searched as JSON. */
import type { ConsumedMessage } from '../../client/messages.ts';
import { count } from '../../common/text/wording.ts';
import { isUndecoded, needsPlainSchema } from '../../services/records/messages/undecoded.ts';
import { filterOf, messageFilterOf } from '../../services/records/search/filter.ts';
import { fieldsIn, operatorHints, ResultHints } from '../../services/records/search/hints.ts';
import { plainSchemaHint } from '../../services/records/search/plain-schema-hint.ts';
import { contentOf } from '../../services/records/search/searched-message.ts';
import type { Schemas } from './schemas.ts';
import type { Session } from './session.ts';

interface SearchFlags {
  readonly decode?: boolean;
}

interface Search {
  /** Returns the messages that match. */
  select(messages: readonly ConsumedMessage[]): Promise<readonly ConsumedMessage[]>;
  /** Prints the hints about the results, and a warning if any messages could not be decoded. */
  report(): void;
}

/** @throws INVALID_REQUEST if the search is too large or has an invalid regular expression */
export function startSearch({ stderr }: Session, schemas: Schemas, text: string, flags: SearchFlags): Search {
  const { decode = true } = flags;
  const hints = new ResultHints(text);
  let searched = 0;
  let found = 0;
  let undecoded = 0;
  let isTooLarge = false;
  const binaryTopics = new Set<string>();
  const mayMatch = messageFilterOf(text);
  const matches = filterOf(text, () => {
    isTooLarge = true;
  });

  const printHints = (sentences: readonly string[]): void => {
    for (const sentence of sentences) stderr.write(`samsa: ${sentence}\n`);
  };
  // Print these at once, because without --exit-at-end the search never ends.
  printHints(operatorHints(text));

  return {
    async select(messages) {
      const isMatch: boolean[] = [];
      for await (const chunk of decode ? schemas.decode(messages, { isSearch: true }) : [messages]) {
        for (const message of chunk) {
          const content = contentOf(message);
          isTooLarge = false;
          isMatch.push(mayMatch(content) && matches(content));
          if (isTooLarge || (decode && isUndecoded(message))) undecoded++;
          if (decode && !binaryTopics.has(message.topic) && needsPlainSchema(message)) {
            binaryTopics.add(message.topic);
            printHints([`${plainSchemaHint(message.topic)}, or for one command with --plain-schema FILE`]);
          }
          if (hints.needsMessage(content)) hints.markSeen(fieldsIn(content, hints.unseen));
        }
      }

      const selected = messages.filter((_, at) => isMatch[at]);
      searched += messages.length;
      found += selected.length;
      return selected;
    },

    report() {
      printHints(hints.list({ searched, found }));
      if (undecoded === 0) return;
      stderr.write(
        `samsa: ${count(undecoded, 'message')} could not be decoded, so the search results may be incomplete. ` +
          'A message may be too large, or its schema missing, unreadable or not the right one.\n',
      );
    },
  };
}
