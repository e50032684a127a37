import { Counter, MetricTimer, nodeRuntime } from 'kontiki';
import { findFreePorts, ProcessCluster } from 'kontiki/testing';
import type { BenchOptions } from '../options.js';
import { type PreparedWorkload, waitUntilApplied } from '../run.js';
import { writesWorkload } from './writes.js';

/** Until the servers' code is compiled. */
const WARMUP_WRITES = 50_000;
const WRITES = 100_000;
const ROUNDS = 20;
const PER_ROUND = 1_000_000;
/** The documented limit, as a share of the servers' CPU time per write. */
const PERCENT_MAX = 2;
/** Timing something reads the clock at both ends. */
const CLOCKS_PER_TIMER = 2;
const PORT_VARIABLE = 'KONTIKI_BENCH_MONITORING_PORT';

/** Metric updates and CPU time since start-up, as the servers report them. */
interface Totals {
  /** Durations recorded. */
  readonly timers: number;
  readonly counters: number;
  readonly cpuSeconds: number;
}

/** CPU nanoseconds per call: the median of several rounds. */
function measure(call: (i: number) => void): number {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const from = process.cpuUsage();
    for (let i = 0; i < PER_ROUND; i++) call(i);
    const { user, system } = process.cpuUsage(from);
    times.push(((user + system) * 1000) / PER_ROUND);
  }
  return times.sort((a, b) => a - b)[ROUNDS / 2] ?? 0;
}

function costsOfUpdates() {
  const { clock } = nodeRuntime();
  const timer = new MetricTimer();
  const counter = new Counter();
  let sum = 0;
  const clockNs = measure(() => {
    sum += clock.nowMs();
  });
  const timerNs = measure((i) => timer.record((i & 1023) / 100));
  const counterNs = measure(() => counter.increment());
  // Uses the results, so that the compiler cannot remove the calls.
  if (!(sum > 0) || timer.snapshot().count === 0 || counter.value === 0) throw new Error('not run');
  return { timerNs: timerNs + CLOCKS_PER_TIMER * clockNs, counterNs };
}

/**
 * An upper bound on the updates in a scrape, as one update may add more than 1 to a counter.
 * Byte and time counters are skipped: they are updated together with a count.
 */
export function totalsOf(scrape: string): Totals {
  const kinds = new Map(
    [...scrape.matchAll(/^# TYPE (\S+) (\w+)$/gm)].map(([, name, kind]) => [name, kind]),
  );
  let timers = 0;
  let counters = 0;
  let cpuSeconds = 0;
  for (const [, name = '', text] of scrape.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)) {
    const value = Number(text);
    if (name === 'kontiki_process_cpu_time_seconds_total') cpuSeconds += value;
    else if (kinds.get(name.replace(/_count$/, '')) === 'histogram') timers += value;
    else if (kinds.get(name) === 'counter' && !/_(bytes|seconds)_total$/.test(name)) {
      counters += value;
    }
  }
  return { timers, counters, cpuSeconds };
}

async function totalsOfAll(ports: readonly number[]): Promise<Totals> {
  const totals = await Promise.all(
    ports.map(async (port) => {
      const response = await fetch(`http://127.0.0.1:${port}/metrics`);
      return totalsOf(await response.text());
    }),
  );
  const sum = (field: keyof Totals) => totals.reduce((total, one) => total + one[field], 0);
  return { timers: sum('timers'), counters: sum('counters'), cpuSeconds: sum('cpuSeconds') };
}

/** Sends a fixed number of requests in a closed loop. */
async function write({ send }: PreparedWorkload, inFlight: number, from: number, count: number) {
  let next = from;
  const slot = async () => {
    while (next < from + count) await send(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, slot));
}

/** What three servers do for one write, on average. */
async function totalsOfWrite(options: BenchOptions): Promise<Totals> {
  const workload = writesWorkload(options);
  const ports = await findFreePorts(3);
  const left = [...ports];
  const cluster = await ProcessCluster.start({
    stateMachine: workload.stateMachine,
    tls: options.tls,
    properties: {
      'kontiki.monitoring.host': '127.0.0.1',
      'kontiki.monitoring.port': `\${env.${PORT_VARIABLE}}`,
      ...options.properties,
    },
    prepare: () => ({ [PORT_VARIABLE]: String(left.pop()) }),
    ...(options.directory === undefined ? {} : { parentDirectory: options.directory }),
  });
  try {
    await using client = cluster.client();
    const prepared = await workload.prepare(client);
    await waitUntilApplied(cluster, client);
    await write(prepared, options.inFlight, 0, WARMUP_WRITES);
    const from = await totalsOfAll(ports);
    await write(prepared, options.inFlight, WARMUP_WRITES, WRITES);
    await waitUntilApplied(cluster, client);
    const to = await totalsOfAll(ports);
    await prepared.check(cluster, WARMUP_WRITES + WRITES);
    const perWrite = (field: keyof Totals) => (to[field] - from[field]) / WRITES;
    return {
      timers: perWrite('timers'),
      counters: perWrite('counters'),
      cpuSeconds: perWrite('cpuSeconds'),
    };
  } finally {
    await cluster.kill();
  }
}

/** Prints what the metrics cost per write. Returns false if that is above the limit. */
export async function runMetrics(options: BenchOptions): Promise<boolean> {
  const { timerNs, counterNs } = costsOfUpdates();
  const { timers, counters, cpuSeconds } = await totalsOfWrite(options);
  const line = (name: string, ns: number, count: number) =>
    console.log(`${name.padEnd(8)}${ns.toFixed(1).padStart(7)} ns x ${count.toFixed(2)} per write`);
  line('timer', timerNs, timers);
  line('counter', counterNs, counters);
  const total = timerNs * timers + counterNs * counters;
  const percent = total / (cpuSeconds * 1e7);
  const cpu = `${(cpuSeconds * 1e6).toFixed(1)} µs of CPU of the three servers`;
  console.log(`${total.toFixed(0)} ns of ${cpu} per write: ${percent.toFixed(2)} %`);
  return percent <= PERCENT_MAX;
}
