import { levelOf } from '../../db/levels.js';
import { APPLIED } from '../../db/positions.js';
import { TRUSTED_TIME } from '../state/tables.js';
import type { Maintenance } from './maintenance.js';

/**
 * Keeps the time in the log within a third of what counts as a jump. While nothing else is logged
 * it does so only twice a day, so that the drives can sleep. It cannot stop altogether: a start
 * doubts a clock that is more than a day ahead of the log.
 */
export class TimeNotes {
  readonly #work: Maintenance;
  /** The last entry that was applied when the last note was. */
  #index: number | undefined;

  constructor(work: Maintenance) {
    this.#work = work;
  }

  async note(level: number): Promise<void> {
    const work = this.#work;
    const { clockJumpMs, dayMs } = work.settings;
    const applied = () => work.read((reader) => reader.get(APPLIED, '')?.index ?? -1);
    const timeMs = work.now();
    const lagMs = timeMs - (work.read((reader) => reader.get(TRUSTED_TIME, '')) ?? 0);
    const mayRest = applied() === this.#index && lagMs >= 0 && lagMs < dayMs / 2;
    const isCurrent = mayRest || Math.abs(lagMs) < clockJumpMs / 3;
    // Gateways and clients learn of a new level from the rows, which only an entry changes.
    if ((isCurrent && work.read(levelOf) >= level) || work.doubt() !== undefined) return;
    await work.om.call('noteTime', { timeMs });
    this.#index = applied();
  }
}
