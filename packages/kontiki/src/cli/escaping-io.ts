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
 * The streams that commands write to. Control characters in strings are escaped, even if a command
 * forgot to. JSON keeps its value, since the escapes are valid JSON. Newlines pass through, so
 * commands must still write users' text with `escaped` or `printable`.
 */
export function escapingIo(io: ConsoleIo): ConsoleIo {
  return { out: escaping(io.out), err: escaping(io.err) };
}
