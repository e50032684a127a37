/** Where a command writes: results to `out`, everything else to `err`. */
export interface ConsoleIo {
  readonly out: OutputStream;
  readonly err: OutputStream;
}

export interface OutputStream {
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  write(content: string | Uint8Array): unknown;
}

/** The streams of the process. */
export function processIo(): ConsoleIo {
  return { out: process.stdout, err: process.stderr };
}

/** Bypasses `escapingIo`: for raw values, and for our own colours and cursor movements. */
export function writeVerbatim(stream: OutputStream, text: string): void {
  stream.write(Buffer.from(text));
}
