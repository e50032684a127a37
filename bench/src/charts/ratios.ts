import { bar, COLOURS, document, line, text } from './svg.js';

/** How a figure compares with a rival's: 2 is twice as good, whatever is better, more or less. */
export interface RatioBar {
  readonly label: string;
  readonly times: number;
  /** What is to be reached, in the same sense. */
  readonly target: number;
  readonly aim: number;
}

const WIDTH = 760;
const LABEL_WIDTH = 330;
const RIGHT = 60;
const ROW_HEIGHT = 24;
const TOP = 44;
const BOTTOM = 12;
const LEAST = 0.25;
const TICKS = [0.25, 0.5, 1, 2, 4, 8, 16, 32, 64];

/** Horizontal bars from 1 on a logarithmic scale; marks for target and aim. */
export function drawRatios(title: string, bars: readonly RatioBar[]): string {
  const most = Math.max(4, ...bars.flatMap(({ times, aim }) => [times, aim])) * 1.1;
  const scale = (WIDTH - LABEL_WIDTH - RIGHT) / Math.log(most / LEAST);
  const placeOf = (times: number) => LABEL_WIDTH + Math.log(Math.max(LEAST, times) / LEAST) * scale;
  const height = TOP + bars.length * ROW_HEIGHT + BOTTOM;
  const parts: string[] = [];
  for (const tick of TICKS.filter((one) => one <= most)) {
    const x = placeOf(tick);
    parts.push(text(x, TOP - 10, `${tick}×`, { anchor: 'middle' }));
    parts.push(line([x, TOP - 6], [x, height - BOTTOM], '#80889040', tick === 1 ? 2 : 1));
  }
  for (const [i, { label, times, target, aim }] of bars.entries()) {
    const y = TOP + i * ROW_HEIGHT;
    const [from, to] = [placeOf(Math.min(1, times)), placeOf(Math.max(1, times))];
    const colour = times >= target ? COLOURS[2] : COLOURS[4];
    parts.push(text(LABEL_WIDTH - 10, y + 14, label, { anchor: 'end' }));
    parts.push(bar(from, y + 4, Math.max(1, to - from), ROW_HEIGHT - 10, colour));
    for (const [mark, width] of [
      [target, 2],
      [aim, 1],
    ] as const) {
      parts.push(
        line([placeOf(mark), y + 1], [placeOf(mark), y + ROW_HEIGHT - 4], '#808890', width),
      );
    }
    parts.push(
      text(WIDTH - RIGHT + 8, y + 14, `${times.toFixed(times < 10 ? 1 : 0)}×`, { colour }),
    );
  }
  return document(title, [WIDTH, height], parts);
}
