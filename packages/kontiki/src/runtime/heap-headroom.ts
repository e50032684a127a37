import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** Growth that is allowed between two full collections, bytes. */
const HEADROOM_BYTES = 48 * 1024 * 1024;
const CHECK_MS = 1_000;
/** Coarse, since each change of a flag invalidates compiled code that Node keeps. */
const PERCENT_STEP = 100;
/**
 * V8 would let a heap of thousands of connections grow to four times its live size. Beyond this
 * size a collection takes too long to force more of them.
 */
const MEDIUM_HEAP_BYTES = 512 * 1024 * 1024;
const MEDIUM_HEAP_PERCENT = 40;

/**
 * By how many percent a heap of `usedBytes` may grow before the next full collection; 0 leaves it
 * to V8.
 */
export function growthPercent(usedBytes: number): number {
  if (usedBytes > HEADROOM_BYTES && usedBytes <= MEDIUM_HEAP_BYTES) return MEDIUM_HEAP_PERCENT;
  const percent = (HEADROOM_BYTES * 100) / Math.max(1, usedBytes);
  return Math.floor(percent / PERCENT_STEP) * PERCENT_STEP;
}

/**
 * Lets the heap of this process grow by about 48 MB between two full collections; heaps above
 * 512 MB are left to V8. V8 schedules the next collection from the heap size, which is small here,
 * but also counts buffer bytes: with 1 MiB messages it would mark the whole heap every eight
 * messages.
 * Changes process-wide flags, so it is for programs, not for libraries. Returns a function that
 * stops it.
 */
export function keepHeapHeadroom(): () => void {
  let current = 0;
  const adapt = () => {
    const percent = growthPercent(getHeapStatistics().used_heap_size);
    if (percent === current) return;
    current = percent;
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  };
  adapt();
  const timer = setInterval(adapt, CHECK_MS);
  timer.unref();
  return () => {
    clearInterval(timer);
    setFlagsFromString('--heap-growing-percent=0');
  };
}
