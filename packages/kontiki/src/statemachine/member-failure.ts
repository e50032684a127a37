/** Codes of the system, of LevelDB, SQLite and MySQL, and the SQLSTATE classes of PostgreSQL. */
const CODES = [
  /^E(NOSPC|DQUOT|IO|ROFS|MFILE|NFILE|NOMEM|STALE|NODEV|NXIO|PIPE|TIMEDOUT|AI_AGAIN)$/,
  /^E(CONN(REFUSED|RESET|ABORTED)|(HOST|NET)(UNREACH|DOWN))$/,
  /^LEVEL_(IO_ERROR|CORRUPTION|LOCKED|DATABASE_NOT_OPEN)$/,
  /^SQLITE_(BUSY|NOMEM|READONLY|IOERR|CORRUPT(?!_VTAB)|FULL|CANTOPEN|NOTADB)/,
  /^(ER_DISK_FULL|ER_RECORD_FILE_FULL|PROTOCOL_CONNECTION_LOST)$/,
  /^(0800[0-7]|53[0-4]00|57P0[1-5]|58030|XX00[12])$/,
];
/** The same codes of SQLite, as `node:sqlite` reports them. */
const SQLITE_NUMBERS = [5, 7, 8, 10, 11, 13, 14, 26];
const CORRUPT_VTAB = 267;
const CAUSES_MAX = 10;

/**
 * Release 0.5.0 allowed such a transfer. If the refusal were a reply, an upgraded member would skip
 * an entry that others have applied, or that it had applied itself before its restart.
 */
export function isRefusedTransfer(error: unknown): boolean {
  // The class counts too, because another error's message may be a client's text.
  if (!(error instanceof DOMException) || error.name !== 'DataCloneError') return false;
  return error.message === 'Cannot transfer object of unsupported type.';
}

/**
 * Whether an error, or one of its causes, names a failure of this member's disk, memory or
 * database. The other members apply the same entry without it, so it is never a command's reply.
 * Errors that an input can cause on every member, such as ENOENT, do not count.
 */
export function isMemberFailure(thrown: unknown): boolean {
  let error = thrown;
  for (let depth = 0; depth < CAUSES_MAX && typeof error === 'object' && error !== null; depth++) {
    const { code, errcode, cause } = error as Record<string, unknown>;
    if (typeof code === 'string' && CODES.some((pattern) => pattern.test(code))) return true;
    if (isRefusedTransfer(error)) return true;
    if (
      code === 'ERR_SQLITE_ERROR' &&
      errcode !== CORRUPT_VTAB &&
      SQLITE_NUMBERS.includes(Number(errcode) & 0xff)
    )
      return true;
    error = cause;
  }
  return false;
}
