/**
 * Near a full disk the leader tries each command out, and logs only those that take no more space.
 * The members could not decide that while they apply it, because their pages differ.
 */
import { LoggedContext } from '../typed/context.js';
import { requireSynchronous } from '../typed/interpreter.js';
import type { Request } from '../typed/messages.js';
import type { Program } from '../typed/program.js';
import { decodeInput, handlerOf } from '../typed/validate.js';
import { sqliteCodeOf } from './driver.js';
import type { SqliteState } from './state.js';

/** A deletion adds to a search index, and so may one of its triggers. */
const DELETION_PAGES = 64;
/** A deleted page is written to a journal and to the write-ahead log. Others may follow it. */
const DELETION_FACTOR = 4;
const PAGES_MAX = 4_294_967_294;

export type Growth = 'fits' | 'grows' | 'changes-too-much';

/** What a command has done in its trial. */
export interface Usage {
  readonly grownBytes: number;
  readonly hasInserted: boolean;
  readonly hasDeleted: boolean;
}

/** A small row often fits into the last page, so an insertion counts as growth by itself. */
export function growthOf(usage: Usage, pageBytes: number, freeBytes: number): Growth {
  const { grownBytes, hasInserted, hasDeleted } = usage;
  if (!hasDeleted) return hasInserted || grownBytes > 0 ? 'grows' : 'fits';
  if (grownBytes > (hasInserted ? 0 : DELETION_PAGES * pageBytes)) return 'grows';
  return -grownBytes * DELETION_FACTOR > freeBytes ? 'changes-too-much' : 'fits';
}

/** Undefined if the command throws, which its caller learns when it is applied. */
function usageOf(state: SqliteState, program: Program, entry: Request, nowMs: number) {
  const { pages, session } = state;
  const usedBytes = (): number => pages.totalBytes - pages.unusedBytes;
  const before = { usedBytes: usedBytes(), ...session.writes };
  const { run } = handlerOf(program, 'command', entry.name);
  const context = new LoggedContext(entry, nowMs, state.position.index + 1);
  const access = session.begin('command', program);
  try {
    requireSynchronous(run(access.root, decodeInput(entry, program), context), entry.name);
    return {
      grownBytes: usedBytes() - before.usedBytes,
      hasInserted: session.writes.insertions > before.insertions,
      hasDeleted: session.writes.deletions > before.deletions,
    } satisfies Usage;
  } catch {
    return undefined;
  } finally {
    access.end();
  }
}

/**
 * Runs a command in a transaction of its own, which writes nothing to the write-ahead log and is
 * rolled back. So a full disk loses no other command here, and is no failure of the member.
 */
export function tryGrowth(
  state: SqliteState,
  program: Program,
  entry: Request,
  { nowMs, freeBytes }: { readonly nowMs: number; readonly freeBytes: number },
): Growth {
  const { pages, session } = state;
  const { connection } = session;
  state.commit();
  session.must(() => {
    const limit = pages.totalBytes / pages.pageBytes + DELETION_PAGES;
    connection.exec(`PRAGMA cache_spill = OFF; PRAGMA max_page_count = ${limit}; BEGIN IMMEDIATE`);
  });
  const { insertions } = session.writes;
  try {
    const usage = usageOf(state, program, entry, nowMs);
    return usage === undefined ? 'fits' : growthOf(usage, pages.pageBytes, freeBytes);
  } catch (error) {
    if (sqliteCodeOf(error) !== 'SQLITE_FULL') throw error;
    session.failure = undefined;
    return session.writes.insertions > insertions ? 'grows' : 'changes-too-much';
  } finally {
    session.must(() => {
      if (connection.isInTransaction) connection.exec('ROLLBACK');
      connection.exec(`PRAGMA cache_spill = ON; PRAGMA max_page_count = ${PAGES_MAX}`);
    });
  }
}
