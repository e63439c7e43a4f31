import { JsonScanner } from './json-scanner.ts';

/** Scans a string. Positions count its characters. */
export class TextScanner extends JsonScanner {
  readonly #json: string;

  constructor(json: string) {
    super(oneByteEach(json));
    this.#json = json;
  }

  get text(): string {
    return this.#json.slice(this.start, this.end);
  }
}

/** JSON's syntax is all ASCII, so any other byte can stand for a character that does not fit into one. */
function oneByteEach(text: string): Buffer {
  const bytes = Buffer.from(text, 'latin1');
  for (let at = text.search(/[^\0-\xff]/); at >= 0 && at < text.length; at++) {
    if (text.charCodeAt(at) > 0xff) bytes[at] = 0xff;
  }
  return bytes;
}
