import { optimizeEarly } from '../runtime/early-optimizer.js';
import { keepHeapHeadroom } from '../runtime/heap-headroom.js';
import { boundYoungGeneration } from '../runtime/young-generation.js';

/**
 * Tunes V8's collector and optimizer as `kontiki server` does. Call it once the server has started.
 * It changes the whole process for the rest of its life, so it is for commands, not for libraries.
 */
export function tuneServerProcess(): void {
  boundYoungGeneration();
  keepHeapHeadroom();
  optimizeEarly();
}
