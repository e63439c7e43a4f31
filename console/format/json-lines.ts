import { depthChange, JsonScanner, Token } from '../../src/common/json/json-scanner.ts';

const LINE_FEED = 0x0a;

/**
 * Turns the objects of the first list in compact JSON into lines, in place. That is several times faster than parsing
 * and printing them. `rest` is the JSON in which that list is empty.
 */
export function splitList(json: Uint8Array<ArrayBuffer>): { lines: Uint8Array<ArrayBuffer>[]; rest: string } {
  const scanner = new JsonScanner(json);
  for (let token = scanner.next(); token !== Token.BRACKET && token !== Token.END;) token = scanner.next();
  const listStart = scanner.end;

  const lines: Uint8Array<ArrayBuffer>[] = [];
  for (let depth = 1, lineStart = listStart; depth > 0;) {
    const token = scanner.next();
    if (token === Token.END) throw new SyntaxError('The response is incomplete.');
    depth += depthChange(token);
    if (depth > 1 || token === Token.END_BRACE || scanner.start === listStart) continue;

    // The token is the comma or the bracket after an object.
    json[scanner.start] = LINE_FEED;
    lines.push(json.subarray(lineStart, scanner.end));
    lineStart = scanner.end;
  }

  const decoder = new TextDecoder();
  return {
    lines,
    rest: `${decoder.decode(json.subarray(0, listStart))}]${decoder.decode(json.subarray(scanner.end))}`,
  };
}
