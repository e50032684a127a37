import { printableLines } from '../common/printable.js';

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

function escaping(stream: OutputStream): OutputStream {
  return {
    get isTTY() {
      return stream.isTTY;
    },
    get columns() {
      return stream.columns;
    },
    write: (content) =>
      stream.write(typeof content === 'string' ? printableLines(content) : content),
  };
}

/**
 * What commands get to write to: no string can steer the terminal, whichever command forgot to
 * escape it. JSON keeps its value, since the escapes are JSON's own. Only the command knows which
 * line ends are its own, so it still writes users' text with `escaped` or `printable`.
 */
export function escapingIo(io: ConsoleIo): ConsoleIo {
  return { out: escaping(io.out), err: escaping(io.err) };
}

/** Writes past `escapingIo`: for raw values, and for our own colours and cursor movements. */
export function writeVerbatim(stream: OutputStream, text: string): void {
  stream.write(Buffer.from(text));
}
