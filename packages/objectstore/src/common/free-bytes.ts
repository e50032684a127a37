/** Freeing a smaller buffer costs more than leaving it to the collector. */
const MIN_BYTES = 16 * 1024;

let closedPort: InstanceType<typeof MessageChannel>['port1'] | undefined;

/**
 * Frees a buffer that Node has allocated for its caller alone, such as a cipher's output. All views
 * of it become empty. Left to the collector, each such buffer takes new pages from the kernel, and
 * V8 marks its whole heap for every 64 MB of them. A view of a larger buffer is left alone.
 */
export function freeBytes(bytes: Uint8Array): void {
  if (bytes.length < MIN_BYTES) return;
  const buffer = bytes.buffer as ArrayBuffer & { transfer?(length: number): unknown };
  if (buffer.byteLength !== bytes.length) return;
  if (buffer.transfer !== undefined) {
    buffer.transfer(0);
    return;
  }
  // Node 20 lacks that method. A message to a closed port is dropped, with what it transfers.
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  closedPort.postMessage(undefined, [buffer]);
}
