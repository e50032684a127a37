/**
 * What the object store's small processes need, without the time and memory that loading the whole
 * library takes. Not covered by the compatibility promise.
 *
 * @module kontiki/internal/base
 */
export { KontikiError } from '../common/errors.js';
export { nodeRuntime } from '../runtime/node-runtime.js';
export { Semaphore } from '../runtime/semaphore.js';
export { readDiskSpace } from '../runtime/vfs/disk-space.js';
export { nonBlockingFileSystem } from '../runtime/vfs/node-file-system.js';
export { retryOnExhaustion } from '../runtime/vfs/retry-on-exhaustion.js';
