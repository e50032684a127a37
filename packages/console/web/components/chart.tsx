import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { time } from '../format.js';
import { Card } from './basics.js';

interface ChartProps<Sample> {
  title: string;
  samples: readonly Sample[];
  series: readonly (readonly [label: string, value: (sample: Sample) => number | null])[];
  format(value: number | null | undefined): string;
  /** Shown while there is no value. */
  whenEmpty: string;
  /** The least height of the axis, so that noise stays flat. */
  minimum: number;
  isBytes?: boolean;
}

const HEIGHT = 150;
const MIN_SECONDS = 60;
const BYTE_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);
const dark = matchMedia('(prefers-color-scheme: dark)');
const colorOf = (name: string) =>
  getComputedStyle(document.body).getPropertyValue(`--${name}`).trim();

/** Whether the label of a tick ends before the right edge. */
const fits = (plot: uPlot, at: number) =>
  plot.bbox.width / devicePixelRatio - plot.valToPos(at, 'x') > 18;

function optionsOf<Sample>(
  props: ChartProps<Sample>,
  onCursor: (index: number | null) => void,
): uPlot.Options {
  const font = `11px ${getComputedStyle(document.body).fontFamily}`;
  const axis = { font, stroke: () => colorOf('muted'), ticks: { show: false } };
  const lines = props.series.map((_, index) => ({
    stroke: () => colorOf(`series-${index}`),
    fill: () => `${colorOf(`series-${index}`)}18`,
    width: 1.75,
    points: { show: false },
  }));
  return {
    width: 300,
    height: HEIGHT,
    padding: [10, 8, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: (_plot, from, to) => [Math.min(from, to - MIN_SECONDS), to] },
      y: { range: (_plot, _low, high) => [0, Math.max(props.minimum, (high ?? 0) * 1.15)] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: 70,
        grid: { show: false },
        values: (plot, ticks) => ticks.map((at) => (fits(plot, at) ? time(at * 1000) : '')),
      },
      {
        ...axis,
        size: props.isBytes ? 74 : 54,
        space: 32,
        grid: { stroke: () => colorOf('line'), width: 1 },
        values: (_plot, ticks) => ticks.map(props.format),
        ...(props.isBytes && { incrs: BYTE_STEPS }),
      },
    ],
    series: [{}, ...lines],
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
  };
}

export function Chart<Sample extends { atMs: number }>(props: ChartProps<Sample>) {
  const { title, samples, series, format } = props;
  const holder = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const [options] = useState(() => optionsOf(props, setPointed));
  useEffect(() => {
    const element = holder.current;
    if (element === null) return undefined;
    const created = new uPlot(options, undefined, element);
    plot.current = created;
    const observer = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    const redraw = () => created.redraw(false, true);
    observer.observe(element);
    dark.addEventListener('change', redraw);
    return () => {
      dark.removeEventListener('change', redraw);
      observer.disconnect();
      created.destroy();
    };
  }, [options]);
  useEffect(() => {
    const values = series.map(([, value]) => samples.map(value));
    plot.current?.setData([samples.map(({ atMs }) => atMs / 1000), ...values]);
  }, [samples, series]);
  const shown = samples.at(pointed ?? -1);
  const isEmpty = !samples.some((sample) => series.some(([, value]) => value(sample) !== null));
  const legend = series.map(([label, value], index) => (
    <span key={label} class={`legend series-${index}`}>
      {label} <b>{format(shown && value(shown))}</b>
    </span>
  ));
  return (
    <Card title={title} aside={isEmpty ? undefined : legend}>
      <div class={isEmpty ? 'chart blank' : 'chart'}>
        <div ref={holder} role="img" aria-label={`${title} over time`} />
        {isEmpty && <p>{props.whenEmpty}</p>}
      </div>
    </Card>
  );
}
