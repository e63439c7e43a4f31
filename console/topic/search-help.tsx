const EXAMPLES: Readonly<Record<string, string>> = {
  'timeout berlin': 'both words, anywhere',
  '"connection lost"': 'this phrase',
  'level:error': 'a JSON field or a header',
  'customer.city:Kraków': 'a nested field',
  'key:customer-7': 'the key',
  'amount:>100': 'a numeric comparison',
  'created:>=2026-01-31': 'a date or time in a field',
  '/ord_\\d{4}/': 'a regular expression',
  '-level:debug': 'exclude matches',
};

export function SearchHelp() {
  return (
    <dl className="search-help">
      {Object.entries(EXAMPLES).map(([example, meaning]) => (
        <div key={example}>
          <dt>
            <code>{example}</code>
          </dt>
          <dd className="muted">{meaning}</dd>
        </div>
      ))}
    </dl>
  );
}
