/** No single call of a test takes longer, however busy the machine is, unless it hangs. */
export const CALL_TIMEOUT_MS = 240_000;

/** The result of `promise`; on a timeout, rejects with a description of what was awaited. */
export async function within<T>(
  promise: Promise<T>,
  what: string,
  timeoutMs = CALL_TIMEOUT_MS,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no end of ${what} in ${timeoutMs} ms`)), timeoutMs);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
