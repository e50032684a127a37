import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CompareResult } from '../compare/result.js';
import { ROWS } from '../compare/rows.js';
import { smallCharts } from './curves.js';
import { drawLines, ticksOf } from './lines.js';
import { loadCharts } from './loads.js';
import { drawRatios } from './ratios.js';
import { insertCharts } from './report.js';
import { newestOf } from './results.js';
import { coresChart, spreadChart } from './spread.js';

test('charts replace those of before and leave the rest of the page alone', () => {
  const first = insertCharts('# Page\n\nText.\n', 'old');
  assert.match(first, /^# Page\n\nText\.\n\n<!-- charts.*-->\nold\n<!-- end of charts -->\n$/);
  const second = insertCharts(`${first}\nMore.\n`, 'new');
  assert.doesNotMatch(second, /old/);
  assert.match(second, /Text\..*new.*More\.\n$/s);
});

test('scales have round numbers within the range', () => {
  assert.deepEqual(ticksOf([0, 83], false), [0, 50]);
  assert.deepEqual(ticksOf([0, 100], false), [0, 50, 100]);
  assert.deepEqual(ticksOf([300, 4_000], true), [500, 1_000, 2_000]);
});

test('a bar is green when its target is reached, and names are escaped', () => {
  const bars = [
    { label: 'a & b', times: 5, target: 4, aim: 8 },
    { label: 'c', times: 0.5, target: 4, aim: 8 },
  ];
  const svg = drawRatios('title', bars);
  assert.match(svg, /a &amp; b/);
  assert.deepEqual(
    [...svg.matchAll(/<rect[^>]*fill="(#\w+)"/g)].map(([, colour]) => colour),
    ['#3a9d6b', '#b8433f'],
  );
});

test('a curve has a dot for each of its points', () => {
  const options = { title: 'title', xLabel: 'x', yLabel: 'y', logarithmic: true };
  const points = [
    [1, 300],
    [256, 30_000],
  ] as const;
  const svg = drawLines(options, [{ label: 'one', colour: '#123456', isDashed: true, points }]);
  const inLegend = 2;
  assert.equal([...svg.matchAll(/<circle/g)].length, 2 + inLegend);
  assert.match(svg, /#123456.*stroke-dasharray/);
  assert.doesNotMatch(svg, /NaN/);
});

test('reports show the newest whole result of each kind', () => {
  const machine = {
    node: 'v20',
    system: '',
    processors: '',
    memoryGibibytes: 1,
    commit: undefined,
  };
  const made = (series: string, day: number, scale = 1) => {
    const date = `2030-01-0${day}`;
    const points = [{ label: '', figures: {} }];
    const common = { system: `Kontiki, Node v${day}`, scale, properties: {}, points };
    return { ...common, series, machine: { ...machine, date }, isComplete: true };
  };
  const all = [
    ...[made('small', 3), made('small', 2), made('read', 1), made('small', 4, 0.1)],
    { ...made('small', 5), isComplete: false },
    { ...made('small', 6), properties: { 'raft.server.log.unsafe-flush.enabled': 'true' } },
    { ...made('soak', 5), isComplete: false },
  ];
  const { wholes, series } = newestOf(all);
  assert.deepEqual(wholes, []);
  assert.deepEqual(series.map(({ series: name, machine: { date } }) => `${name} ${date}`).sort(), [
    'read 2030-01-01',
    'small 2030-01-03',
    'soak 2030-01-05',
  ]);
});

test('the newest comparison on each Node is shown, but not one of fewer loads', () => {
  const made = (day: number, scenarios: readonly string[], node = 'v20.1.0'): CompareResult => ({
    machine: {
      ...{ node, system: '', processors: '', memoryGibibytes: 1, commit: '' },
      date: `2030-01-0${day}`,
    },
    ...{ loadBefore: 0, scale: 1, rows: ROWS, limits: [], systems: {}, conditions: {} },
    ...{ missing: {}, leftOut: [] },
    turns: scenarios.map((scenario) => ({
      ...{ scenario, system: 'kontiki', round: 0, seconds: 1, figures: { x: 1 } },
    })),
  });
  const all = [made(3, ['small']), made(1, ['small', 'idle']), made(2, ['small', 'idle'])];
  const { wholes } = newestOf([...all, made(4, ['small'], 'v24.0.0')]);
  assert.deepEqual(
    wholes.map(({ machine }) => machine.date),
    ['2030-01-02', '2030-01-04'],
  );

  const [row] = ROWS;
  assert.ok(row);
  const old = { ...made(4, ['small', 'idle']), rows: [{ ...row, name: 'dropped' }, row] };
  assert.deepEqual(newestOf([old]).wholes[0]?.rows, [row]);
});

test('loads have a bar for each of their points, if the figures are there', () => {
  const machine = {
    ...{ node: '', system: '', processors: '', memoryGibibytes: 1, commit: '' },
    date: '',
  };
  const points = [
    { label: 'stale at a follower, 256 in flight', figures: { perSecond: 1_234 } },
    { label: 'stale at a follower, 1 in flight', figures: { perSecond: 99 } },
    { label: 'linearizable, 256 in flight', figures: {} },
  ];
  const [chart, ...others] = loadCharts([
    {
      series: 'read',
      system: 'Kontiki',
      scale: 1,
      properties: {},
      isComplete: true,
      machine,
      points,
    },
  ]);
  assert.deepEqual(others, []);
  assert.match(chart?.svg ?? '', /stale at a follower<.*1234 \/s/s);
  assert.doesNotMatch(chart?.svg ?? '', /99|linearizable</);
});

test('systems have bars beside each other, and curves in their colours', () => {
  const measured = (system: string, series: string, labels: readonly string[]) => ({
    ...{ series, system, scale: 1, properties: {}, isComplete: true },
    machine: {
      ...{ node: '', system: '', processors: '', memoryGibibytes: 1, commit: '' },
      date: '',
    },
    points: labels.map((label, i) => ({
      label,
      figures: { perSecond: 500 + i, megabytesPerSecond: 70 + i, p50: 1, p99: 2 },
    })),
  });
  const [ratis, ours] = ['Apache Ratis 3.2.2 (Java)', 'Kontiki, Node v20'];
  const large = ['mutual TLS, disk', 'mutual TLS, tmpfs'];
  const [storage] = loadCharts([
    measured(ratis, 'storage', large.slice(1)),
    measured(ours, 'storage', large),
  ]);
  assert.match(storage?.svg ?? '', />Kontiki<.*>Apache Ratis<.*71 MB\/s.*70 MB\/s/s);
  assert.equal([...(storage?.svg ?? '').matchAll(/MB\/s/g)].length, 3);
  const small = [
    'mutual TLS, 1 in flight',
    'no TLS, 1 in flight',
    'mutual TLS, 850 /s whatever happens',
  ];
  const [inFlight, fixedRates] = smallCharts([
    measured(ratis, 'small', small),
    measured(ours, 'small', small),
  ]);
  const colours = (svg = '') =>
    new Set([...svg.matchAll(/stroke="(#\w{6})"/g)].map(([, one]) => one));
  assert.equal(colours(inFlight?.svg).size, 2);
  assert.match(fixedRates?.svg ?? '', /Kontiki, p99.*Apache Ratis, p50/s);
});

test('threads and processors are drawn from their series, estimates by that name', () => {
  const machine = {
    node: '',
    system: '',
    processors: '',
    memoryGibibytes: 1,
    commit: '',
    date: '',
  };
  const common = { system: 'Kontiki', scale: 1, properties: {}, isComplete: true, machine };
  const threads = { leaderMainThreadSeconds: 4, leaderHottestOtherThreadSeconds: 1 };
  const load = { seconds: 10, megabytesPerSecond: 200, ...threads };
  const storage = [
    { label: 'mutual TLS, disk', figures: load },
    { label: 'mutual TLS, tmpfs, 4 connections, 4 threads', figures: load },
  ];
  const cores = [
    { label: '1 processor, 1 connection, 0 threads', figures: load },
    { label: 'estimate for 8 processors', figures: { megabytesPerSecond: 700 } },
  ];
  const [spread] = spreadChart([{ ...common, series: 'storage', points: storage }]);
  assert.match(spread?.svg ?? '', /4 connections, 4 threads.*2 s<.*0\.5 s</s);
  assert.doesNotMatch(spread?.svg ?? '', /disk/);
  const [drawn] = coresChart([{ ...common, series: 'cores', points: cores }]);
  assert.match(drawn?.svg ?? '', /200 MB.*8 processors: an estimate.*700 MB/s);
});
