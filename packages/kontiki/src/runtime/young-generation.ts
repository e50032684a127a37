import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** That of Node 20, which lets the young generation grow to two halves of 16 MB by itself. */
const LAST_V8_WITH_SMALL_LIMIT = 11;
/** Halves double, and have a little less room than their size: this is one of 8 MB. */
const FULL_GROWN_BYTES = 6 * 1024 * 1024;

/** What new objects can take before a young collection, bytes. */
export function youngCapacityBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young === undefined ? 0 : young.space_used_size + young.space_available_size;
}

/**
 * Stops the growth of the young generation at two halves of 8 MB. Node 24 goes on to
 * halves of 64 MB, which makes a busy leader over 100 MB larger and no faster. The limit itself can
 * be set only at the start of a process, and one that was set so is respected. Changes a flag of
 * the process, so it is for programs, not for libraries. Returns how to stop it.
 */
export function boundYoungGeneration(): () => void {
  const { NODE_OPTIONS: options = '' } = process.env;
  const isChosen = /semi[-_]space/.test([options, ...process.execArgv].join(' '));
  const isSmall = Number.parseInt(process.versions.v8, 10) <= LAST_V8_WITH_SMALL_LIMIT;
  if (isChosen || isSmall) return () => undefined;
  let mayGrow = true;
  const allow = (isAllowed: boolean) => {
    if (isAllowed === mayGrow) return;
    mayGrow = isAllowed;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  };
  const adapt = () => allow(youngCapacityBytes() < FULL_GROWN_BYTES);
  // After each collection, as a few of them double it. It shrinks while there is nothing to do, and
  // may grow again then.
  const collections = new PerformanceObserver(adapt);
  collections.observe({ type: 'gc' });
  adapt();
  return () => {
    collections.disconnect();
    allow(true);
  };
}
