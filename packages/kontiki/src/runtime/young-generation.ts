import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** Semi-spaces double in size and hold a little less than their size: this detects one of 8 MB. */
const FULL_GROWN_BYTES = 6 * 1024 * 1024;

/** The bytes that new objects can use before a young collection. */
export function youngCapacityBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young === undefined ? 0 : young.space_used_size + young.space_available_size;
}

/**
 * Stops the young generation from growing beyond two semi-spaces of 8 MB. V8 grows them to 64
 * MB, which makes a busy leader over 100 MB larger and no faster. The real limit can be set only at
 * process start, and is respected if it was. Changes a process-wide flag, so it is for programs,
 * not for libraries. Returns a function that stops it.
 */
export function boundYoungGeneration(): () => void {
  const { NODE_OPTIONS: options = '' } = process.env;
  const isChosen = /semi[-_]space/.test([options, ...process.execArgv].join(' '));
  if (isChosen) return () => undefined;
  let mayGrow = true;
  const allow = (isAllowed: boolean) => {
    if (isAllowed === mayGrow) return;
    mayGrow = isAllowed;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  };
  const adapt = () => allow(youngCapacityBytes() < FULL_GROWN_BYTES);
  // Checked after each collection, since a few collections double the size. The young generation
  // shrinks when idle and may then grow again.
  const collections = new PerformanceObserver(adapt);
  collections.observe({ type: 'gc' });
  adapt();
  return () => {
    collections.disconnect();
    allow(true);
  };
}
