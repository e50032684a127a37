import { lastEntries, type TimelineEntry } from './timeline.js';

/** The maximum number of entries; more would be too many to read or render. */
const DRAWN = 4_000;

const STYLE = `
  body { font: 13px system-ui, sans-serif; margin: 0; display: flex; height: 100vh }
  #left { flex: 1; overflow: auto } #right { width: 26rem; overflow: auto; padding: 1rem }
  svg text { font-size: 11px } .host { font-weight: 600; font-size: 13px }
  .life { stroke: #bbb }
  .message { stroke: #4a7bb5 } .message:hover { stroke: #d33 }
  .state { fill: #2a7d46 } .fault { fill: #c22 } .log { fill: #666 }
  circle { cursor: pointer } .chosen { stroke: #000; stroke-width: 2 }
  pre { white-space: pre-wrap } header { position: sticky; top: 0; background: #fff }
`;

/** The page's script. It uses rows instead of a time scale, so idle periods take no space. */
const SCRIPT = `
  const { hosts, entries } = JSON.parse(document.getElementById('data').textContent);
  const ROW = 16, COLUMN = 190, TOP = 30;
  const svg = document.querySelector('svg'), details = document.querySelector('pre');
  const x = (host) => 90 + hosts.indexOf(host) * COLUMN;
  const momentsOf = ({ atMs, sentMs }) => (sentMs === undefined ? [atMs] : [sentMs, atMs]);
  const times = [...new Set(entries.flatMap(momentsOf))];
  times.sort((a, b) => a - b);
  const rows = new Map(times.map((time, i) => [time, TOP + 20 + i * ROW]));
  const add = (name, attributes, text) => {
    const node = document.createElementNS('http://www.w3.org/2000/svg', name);
    for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
    if (text !== undefined) node.textContent = text;
    svg.append(node);
    return node;
  };
  const height = TOP + 40 + times.length * ROW;
  svg.setAttribute('width', 90 + hosts.length * COLUMN);
  svg.setAttribute('height', height);
  for (const host of hosts) {
    add('line', { class: 'life', x1: x(host), x2: x(host), y1: TOP, y2: height });
    add('text', { class: 'host', x: x(host) - 10, y: 18 }, host);
  }
  const state = {};
  entries.forEach((entry, i) => {
    const y = rows.get(entry.atMs);
    if (entry.kind === 'state') {
      const changes = entry.text.split(', ').map((part) => part.split(' '));
      state[entry.host] = { ...state[entry.host], ...Object.fromEntries(changes) };
    }
    const known = JSON.stringify(state, null, 1);
    const sender = entry.from !== undefined && hosts.includes(entry.from);
    const shape = sender
      ? add('line', { class: 'message',
          x1: x(entry.from), y1: rows.get(entry.sentMs),
          x2: x(entry.host), y2: y, 'stroke-width': 2 })
      : add('circle', { class: entry.kind, cx: x(entry.host), cy: y, r: 4 });
    if (entry.kind === 'state' || entry.kind === 'fault') {
      add('text', { class: entry.kind, x: x(entry.host) + 7, y: y + 4 }, entry.text.slice(0, 30));
    }
    shape.addEventListener('mouseenter', () => {
      details.textContent = entry.atMs.toFixed(3) + ' ms at ' + entry.host + '\\n' +
        (entry.from ? 'from ' + entry.from + ', sent at ' + entry.sentMs.toFixed(3) + '\\n' : '') +
        entry.text + '\\n\\nall servers then:\\n' + known;
    });
  });
`;

/**
 * Renders a run as a space-time diagram in one HTML file, with messages and state changes. Shows at
 * most the last 4,000 entries, up to the given time if there is one.
 */
export function drawDiagram(
  title: string,
  all: readonly TimelineEntry[],
  untilMs?: number,
): string {
  const entries = lastEntries(all, DRAWN, untilMs);
  const hosts = [...new Set(entries.flatMap(({ host, from }) => [host, ...(from ? [from] : [])]))];
  const data = JSON.stringify({ hosts: hosts.sort(), entries }).replaceAll('<', '\\u003c');
  const heading = title.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return [
    '<!doctype html><html lang="en"><head><meta charset="utf-8">',
    `<title>${heading}</title><style>${STYLE}</style></head><body>`,
    `<div id="left"><svg></svg></div><div id="right"><h3>${heading}</h3>`,
    `<p>${entries.length} of ${all.length} entries. Time runs down, evenly by events.`,
    'Point at a line or a dot.</p><pre></pre></div>',
    `<script type="application/json" id="data">${data}</script>`,
    `<script>${SCRIPT}</script></body></html>\n`,
  ].join('\n');
}
