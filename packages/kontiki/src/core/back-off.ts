import { type Progress, retryPauseMs } from './progress.js';
import type { CoreState } from './state.js';

/** Counts an appender error and starts the back-off (spec: consensus 3.3). */
export function countError(s: CoreState, record: Progress): void {
  record.errors++;
  const pauseMs = retryPauseMs(s.config.appenderRetryPauses, record.errors, s.random);
  record.pauseUntilMs = s.nowMs + pauseMs;
}
