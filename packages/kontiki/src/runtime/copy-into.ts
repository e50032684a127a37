/** Below this, the checks of `fill` cost more than the copy. */
const NATIVE_COPY_BYTES_MIN = 2_048;

/** Like `target.set(source, at)`, which copies from or to shared memory one byte at a time. */
export function copyInto(target: Uint8Array, at: number, source: Uint8Array): void {
  if (source.length < NATIVE_COPY_BYTES_MIN) target.set(source, at);
  else Buffer.prototype.fill.call(target, source, at, at + source.length);
}
