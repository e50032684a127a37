import type { Runtime } from '../common/runtime.js';
import {
  LeaderSteppingDownException,
  ReadException,
  ReadIndexException,
} from '../protocol/exceptions.js';

const PAUSE_MS = 50;
/**
 * These errors mean that nothing was executed and that a retry will soon succeed. (A leader that is
 * stepping down still returns the result for a retried write that is in its log.)
 */
const TRANSIENT = [ReadException, ReadIndexException, LeaderSteppingDownException];

/**
 * Retries while no leader can reply or leadership is being transferred. For unordered calls, a
 * RaftClient retries connection failures but passes these rejections on. (It retries ordered writes
 * itself.) Rejects with any other error, or with the signal's reason.
 */
export async function retried<T>(
  runtime: Runtime,
  call: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!TRANSIENT.some((one) => error instanceof one)) throw error;
    }
    await new Promise<void>((resolve) => void runtime.timers.schedule(PAUSE_MS, resolve));
    signal?.throwIfAborted();
  }
}
