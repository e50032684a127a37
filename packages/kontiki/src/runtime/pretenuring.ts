import { setFlagsFromString } from 'node:v8';

/**
 * Makes V8 allocate new objects in the young generation. After a burst in which many requests wait,
 * V8 would allocate their kinds of objects in the old one. Each such object then keeps its whole
 * request alive until a full collection, and a gateway thread needs several times as many of those.
 * Changes a process-wide flag, so it is for programs, not for libraries.
 */
export function stopPretenuring(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}
