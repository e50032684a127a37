import { printableLines } from '../common/printable.js';
import type { ConsoleIo, OutputStream } from './console-io.js';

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
