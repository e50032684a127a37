/** A bar chart of ratios, as SVG. The colours are readable on white and on black. */
const GREY = '#808890';
const GREEN = '#3a9d6b';
const RED = '#b8433f';
const WIDTH = 720;
const LABEL_WIDTH = 270;
const VALUE_WIDTH = 60;
const ROW_HEIGHT = 24;
const TOP = 44;

export interface Bar {
  readonly label: string;
  /** Above 1 where Kontiki is better, whether the figure should be high or low. */
  readonly advantage: number;
}

function escapeXml(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

function text(x: number, y: number, anchor: string, content: string): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${escapeXml(content)}</text>`;
}

function rectangle(x: number, y: number, width: number, height: number, fill: string): string {
  return `<rect x="${x}" y="${y}" width="${width}" height="${height}" fill="${fill}"/>`;
}

/** Horizontal bars that start at 1, on a logarithmic scale. */
export function drawChart(title: string, bars: readonly Bar[]): string {
  const exponents = bars.map(({ advantage }) => Math.log2(advantage));
  const least = Math.floor(Math.min(-1, ...exponents));
  const most = Math.ceil(Math.max(1, ...exponents));
  const step = (WIDTH - LABEL_WIDTH - VALUE_WIDTH) / (most - least);
  const xOf = (exponent: number) => Math.round(LABEL_WIDTH + (exponent - least) * step);
  const height = TOP + bars.length * ROW_HEIGHT;
  const parts = [`<title>${escapeXml(title)}</title>`, text(0, 14, 'start', title)];
  for (let tick = least; tick <= most; tick++) {
    parts.push(text(xOf(tick), TOP - 10, 'middle', `${2 ** tick}×`));
    parts.push(rectangle(xOf(tick), TOP - 6, 1, height - TOP + 6, tick === 0 ? GREY : `${GREY}40`));
  }
  for (const [i, { label, advantage }] of bars.entries()) {
    const y = TOP + i * ROW_HEIGHT;
    const [origin, end] = [xOf(0), xOf(Math.log2(advantage))];
    const length = Math.max(1, Math.abs(end - origin));
    parts.push(
      text(LABEL_WIDTH - 10, y + 15, 'end', label),
      rectangle(Math.min(origin, end), y + 4, length, 14, advantage >= 1 ? GREEN : RED),
      text(WIDTH - VALUE_WIDTH + 10, y + 15, 'start', `${advantage.toFixed(2)}×`),
    );
  }
  const size = `viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}"`;
  const style = `font-family="system-ui, sans-serif" font-size="12" fill="${GREY}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} ${style}>\n${parts.join('\n')}\n</svg>\n`;
}
