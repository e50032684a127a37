import type { TimelineEntry } from './run.js';
import type { SimulationResult } from './simulate.js';

const seconds = (ms: number): string => (ms / 1000).toFixed(3);

/** The faults, starts, stops and errors of a run, or all that happened in it. */
export function describeTimeline({ timeline }: SimulationResult, isWhole = false): string {
  const isShown = ({ kind }: TimelineEntry) => isWhole || /fault|node|error/.test(kind);
  return timeline
    .filter(isShown)
    .map(({ atMs, kind, text }) => `${seconds(atMs).padStart(8)} ${kind.padEnd(6)} ${text}`)
    .join('\n');
}

export function describeVerdict({ violation }: SimulationResult): string {
  if (violation === undefined) return 'passed';
  return `failed at ${seconds(violation.atMs)} s: ${violation.invariant}: ${violation.message}`;
}
