import { keepCompiledCode, optimizeSooner } from '../runtime/compiled-code.js';
import { keepHeapHeadroom } from '../runtime/heap-headroom.js';
import { stopPretenuring } from '../runtime/pretenuring.js';
import { boundYoungGeneration } from '../runtime/young-generation.js';

/**
 * Tunes V8 for a server of short requests. Call it after the startup.
 * It changes the whole process for the rest of its life, so it is for commands, not for libraries.
 */
export function tuneServerProcess(): void {
  boundYoungGeneration();
  keepHeapHeadroom();
  stopPretenuring();
  optimizeSooner();
  keepCompiledCode();
}
