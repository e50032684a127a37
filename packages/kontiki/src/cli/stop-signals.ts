/**
 * A terminal or service manager signals a whole process group, and npm forwards the signals that it
 * gets, so one stop request can arrive twice.
 */
const ECHO_MS = 1_000;

/**
 * Calls `stop` on the first SIGINT or SIGTERM. A second signal exits the process, unless it comes
 * within a second. Returns a function that removes the handlers; after a signal it does nothing, so
 * that a duplicate cannot kill the process before it sets its exit status.
 */
export function onStopSignal(stop: (signal: NodeJS.Signals) => void): () => void {
  let firstMs: number | undefined;
  const onSignal = (signal: NodeJS.Signals) => {
    const nowMs = performance.now();
    if (firstMs === undefined) {
      firstMs = nowMs;
      stop(signal);
    } else if (nowMs - firstMs > ECHO_MS) process.exit(signal === 'SIGINT' ? 130 : 143);
  };
  process.on('SIGTERM', onSignal);
  process.on('SIGINT', onSignal);
  return () => {
    if (firstMs !== undefined) return;
    process.off('SIGTERM', onSignal);
    process.off('SIGINT', onSignal);
  };
}
