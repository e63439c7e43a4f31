/** Parses the flat XML of AWS responses, in which an element never contains another of the same name. */

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The XML inside each element called `name`. */
export function elementsOf(xml: string, name: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs')), ([, inside]) => inside!);
}

/** The text of the first element called `name`. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replace(/&(?:#(\d{1,5}|x[\da-f]{1,4})|(\w+));/gi, (entity, code, word) =>
    code === undefined ? (ENTITIES[word] ?? entity) : String.fromCodePoint(Number(`0${code}`)),
  );
}
