import { useMantineColorScheme } from '@mantine/core';
import { useEffect, useMemo, useRef, useState } from 'react';
import UPlot from 'uplot';
import { clockTime } from '../format/times.ts';

const HEIGHT = 130;
/** Synchronizes the cursor across all plots. */
const SYNC = 'broker';
/** The minimum span of the time axis. The samples of a newly started broker appear at the right edge of the plot. */
const MIN_SECONDS = 600;
const POWERS_OF_TWO = Array.from({ length: 50 }, (_, index) => 2 ** index);
const WHOLE_STEPS = Array.from({ length: 15 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();
const minutes = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });

/** The number of `--series-…` variables in tokens.css. */
const COLOURS = 6;

export interface PlotLook {
  readonly title: string;
  readonly format: (value: number) => string;
  /** How the values of the lines are aggregated, or else the name of each line. */
  readonly summary: 'sum' | 'highest' | readonly string[];
  /** Whether the values are byte counts, in which case the axis ticks are powers of two. */
  readonly isBytes?: boolean;
  /** Whether the axis ticks must be whole numbers. */
  readonly isWhole?: boolean;
}

interface PlotProps {
  readonly look: PlotLook;
  /** The IDs of the lines, which select their colours. The list must not change while the component is mounted. */
  readonly lines: readonly number[];
  readonly seconds: readonly number[];
  /** The values to plot, as one array per line. */
  readonly columns: readonly (number | null)[][];
}

/** Derives the colour from the broker ID, so that a broker keeps its colour when other brokers join or leave. */
export function colourOf(broker: number): string {
  return `series-${((broker + COLOURS - 1) % COLOURS) + 1}`;
}

/**
 * Plots time series. Also shows their values at the cursor position, or at the latest
 * sample if there is no cursor.
 */
export function Plot({ look, lines, seconds, columns }: PlotProps) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(undefined);
  const [at, setAt] = useState<number>();
  const { colorScheme } = useMantineColorScheme();
  const data = useMemo((): UPlot.AlignedData => [[...seconds], ...columns], [seconds, columns]);
  const latest = useRef(data);
  latest.current = data;

  // biome-ignore lint/correctness/useExhaustiveDependencies: the canvas must be redrawn when the colour scheme changes
  useEffect(() => {
    const element = place.current!;
    const options = optionsFor(element, look, lines, (index) => setAt(index ?? undefined));
    const made = new UPlot(options, latest.current, element);
    plot.current = made;
    const watch = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    watch.observe(element);
    return () => {
      watch.disconnect();
      made.destroy();
    };
  }, [colorScheme]);
  useEffect(() => plot.current?.setData(data), [data]);

  const index = at ?? seconds.length - 1;
  const when = seconds[index];
  return (
    <figure className="plot">
      <figcaption>
        <h3>{look.title}</h3>
        <Figures look={look} lines={lines} values={columns.map((column) => column[index] ?? null)} />
        <span className="muted when">
          {at === undefined || when === undefined ? 'now' : clockTime(when * 1000).slice(0, 8)}
        </span>
      </figcaption>
      <div ref={place} aria-hidden="true" />
    </figure>
  );
}

function Figures({ look, lines, values }: Pick<PlotProps, 'look' | 'lines'> & { readonly values: (number | null)[] }) {
  const { summary, format } = look;
  if (typeof summary !== 'string') {
    return values.map((value, at) => (
      <span key={summary[at]} className={`series ${colourOf(lines[at]!)}`}>
        <strong>{value === null ? '–' : format(value)}</strong> <span className="muted">{summary[at]}</span>
      </span>
    ));
  }

  const known = values.filter((value) => value !== null);
  const figure = summary === 'sum' ? known.reduce((sum, value) => sum + value, 0) : Math.max(...known);
  return (
    <>
      <strong>{known.length === 0 ? '–' : format(figure)}</strong>
      {known.length > 1 && <span className="muted">{summary === 'sum' ? 'total' : 'max'}</span>}
    </>
  );
}

function rangeOf(first: number | undefined, last = Date.now() / 1000): [number, number] {
  return [Math.min(first ?? last, last - MIN_SECONDS), last];
}

function optionsFor(
  element: HTMLElement,
  { format, isBytes, isWhole }: PlotLook,
  lines: readonly number[],
  onPointer: (index: number | null | undefined) => void,
): UPlot.Options {
  const style = getComputedStyle(element);
  const colour = (name: string): string => resolved(element, style.getPropertyValue(name));
  const axis: UPlot.Axis = {
    stroke: colour('--muted'),
    font: `11px ${style.fontFamily}`,
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 8, 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { size: 6 }, drag: { x: false, y: false }, sync: { key: SYNC } },
    scales: {
      // Set the range explicitly, because with a single sample uPlot's default time range spans years.
      x: { range: ({ data: [seconds] }) => rangeOf(seconds[0], seconds[seconds.length - 1]) },
      y: { range: (_, __, max) => [0, max > 0 ? max * 1.1 : 1] },
    },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 28,
        space: 60,
        values: (_, ticks) => ticks.map((seconds) => minutes.format(seconds * 1000)),
      },
      {
        ...axis,
        size: 62,
        space: 32,
        values: (_, ticks) => ticks.map(format),
        ...(isBytes ? { incrs: POWERS_OF_TWO } : {}),
        ...(isWhole ? { incrs: WHOLE_STEPS } : {}),
      },
    ],
    series: [
      {},
      ...lines.map((id) => ({
        stroke: colour(`--${colourOf(id)}`),
        // Fill the area only if there is a single series, since several filled areas would hide each other.
        ...(lines.length === 1 ? { fill: colour('--series-area') } : {}),
        width: 1.5,
        points: { show: ({ data: [seconds] }: UPlot) => seconds.length === 1 },
      })),
    ],
    hooks: { setCursor: [({ cursor }) => onPointer(cursor.idx)] },
  };
}

/** Resolves a CSS colour, because a canvas does not support `light-dark()`. */
function resolved(element: HTMLElement, colour: string): string {
  element.style.color = colour;
  const { color } = getComputedStyle(element);
  element.style.color = '';
  return color;
}
