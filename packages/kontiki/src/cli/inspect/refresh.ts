import { setTimeout as sleep } from 'node:timers/promises';
import { printableLines } from '../../common/printable.js';
import { type ConsoleIo, writeVerbatim } from '../console-io.js';

const CLEAR = '\x1b[H\x1b[2J';

export interface RefreshOptions {
  readonly intervalMs: number;
  readonly rounds: number;
  /** Waits one interval before the first output, for output that covers an interval. */
  readonly beginsWithPause?: boolean;
}

/** Prints a text repeatedly, in place on a terminal, until Ctrl-C or `rounds` times. */
export async function refresh(
  io: ConsoleIo,
  { intervalMs, rounds, beginsWithPause = false }: RefreshOptions,
  text: () => Promise<string>,
): Promise<void> {
  const stopping = new AbortController();
  const { signal } = stopping;
  const stop = () => stopping.abort();
  process.once('SIGINT', stop);
  try {
    for (let round = 0; round < rounds; round++) {
      if (round > 0 || beginsWithPause) {
        await sleep(intervalMs, undefined, { signal }).catch(() => undefined); // aborted
      }
      if (signal.aborted) return;
      const next = await text();
      if (io.out.isTTY === true) writeVerbatim(io.out, `${CLEAR}${printableLines(next)}`);
      else io.out.write(next);
    }
  } finally {
    process.off('SIGINT', stop);
  }
}
