/** Draws the chart that opens docs/concepts/performance.md. */

/** One metric of a workload. */
export interface Point {
  /** How many times better Samsa's median is than Apache Kafka's. Below 1, it is worse. */
  readonly ratio: number;
  readonly winner: Winner;
}

export type Winner = 'Samsa' | 'Apache Kafka' | 'Tie';

export interface ChartRow {
  readonly label: string;
  readonly points: readonly Point[];
}

/** These can be told apart with any kind of colour blindness. */
const COLOURS: Record<Winner, string> = { Samsa: '#0072b2', Tie: '#8c8c8c', 'Apache Kafka': '#d55e00' };
const LEGEND: Record<Winner, string> = {
  Samsa: 'Samsa is better',
  Tie: 'Tie: the ranges of the rounds overlap',
  'Apache Kafka': 'Apache Kafka is better',
};

/** In pixels. */
const WIDTH = 760;
const PLOT = { left: 290, right: 735, top: 84 };
const ROW_HEIGHT = 20;

/** Returns an SVG image with a row for each workload, and a dot for each metric, on a logarithmic axis. */
export function chartOf(rows: readonly ChartRow[]): string {
  const exponents = rows.flatMap(({ points }) => points.map(({ ratio }) => Math.log2(ratio)));
  const lowest = Math.floor(Math.min(-1, ...exponents));
  const highest = Math.ceil(Math.max(1, ...exponents));
  const xOf = (exponent: number): number =>
    Math.round(PLOT.left + ((exponent - lowest) / (highest - lowest)) * (PLOT.right - PLOT.left));
  const bottom = PLOT.top + rows.length * ROW_HEIGHT;

  const axis = Array.from({ length: highest - lowest + 1 }, (_, index) => lowest + index).flatMap((exponent) => {
    const x = xOf(exponent);
    const label = exponent < 0 ? `1/${2 ** -exponent}` : `${2 ** exponent}×`;
    return [
      `<path d="M${x} ${PLOT.top}V${bottom}" stroke="${exponent === 0 ? '#222' : '#ddd'}"/>`,
      `<text x="${x}" y="${PLOT.top - 8}" text-anchor="middle">${label}</text>`,
    ];
  });

  const plot = rows.flatMap(({ label, points }, index) => {
    const y = PLOT.top + (index + 0.5) * ROW_HEIGHT;
    return [
      `<text x="${PLOT.left - 14}" y="${y + 4}" text-anchor="end">${label}</text>`,
      `<path d="M${PLOT.left} ${y}H${PLOT.right}" stroke="#eee"/>`,
      ...points.map(({ ratio, winner }) => dot(xOf(Math.log2(ratio)), y, winner)),
    ];
  });

  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${bottom + 12}" font-family="sans-serif" font-size="12" fill="#222">`,
    "<title>Samsa's results relative to Apache Kafka's</title>",
    '<rect width="100%" height="100%" fill="#fff"/>',
    '<text x="16" y="24" font-size="15" font-weight="bold">How many times better is Samsa than Apache Kafka? One dot per metric</text>',
    ...legend('Apache Kafka', 22),
    ...legend('Tie', 200),
    ...legend('Samsa', 470),
    ...axis,
    ...plot,
    '</svg>\n',
  ].join('\n');
}

function legend(winner: Winner, x: number): string[] {
  return [dot(x, 44, winner), `<text x="${x + 10}" y="48">${LEGEND[winner]}</text>`];
}

function dot(x: number, y: number, winner: Winner): string {
  return `<circle cx="${x}" cy="${y}" r="5" fill="${COLOURS[winner]}" stroke="#fff"/>`;
}
