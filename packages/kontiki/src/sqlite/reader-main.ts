/** The program of a `ReaderProcess`. */
import { Worker } from 'node:worker_threads';
import { messageOf } from '../common/errors.js';
import { ReadLimitError } from '../typed/errors.js';
import { type Connection, loadDriver, sqliteCodeOf } from './driver.js';
import { readHeader } from './own-tables.js';
import type { ReaderReply, ReaderRequest } from './reader-process.js';
import { ReadBudget, readRows } from './rows.js';
import { putTemporaryFiles } from './temporary-files.js';

/** A statement without an end must not outlive a server that is killed. */
const WATCHDOG = `
  setInterval(() => process.ppid === ${process.ppid} || process.kill(process.pid, 'SIGKILL'), 500)`;

let open: { readonly connection: Connection; readonly budget: ReadBudget } | undefined;

function serve(request: ReaderRequest): unknown {
  if (request.kind === 'begin') {
    const driver = loadDriver(request.location);
    putTemporaryFiles(driver, request.directory);
    open = { connection: driver.open(request.path, true), budget: new ReadBudget(request.limits) };
    open.connection.exec('BEGIN');
    return readHeader(open.connection, request.path).version;
  }
  if (open === undefined) throw new Error('no database is open');
  const { connection, budget } = open;
  if (request.kind === 'end') {
    open = undefined;
    return connection.close();
  }
  const { sql, values, wanted } = request;
  return readRows(connection.prepareArrays(sql), values, { wanted, isWrite: false }, (row) =>
    budget.count(row),
  );
}

function replyTo(request: ReaderRequest): ReaderReply {
  try {
    return { result: serve(request) };
  } catch (error) {
    const code = error instanceof ReadLimitError ? error.code : sqliteCodeOf(error);
    return { message: messageOf(error), code };
  }
}

new Worker(new URL(`data:text/javascript,${encodeURIComponent(WATCHDOG)}`)).unref();
process.on('message', (request: ReaderRequest) => process.send?.(replyTo(request)));
