import { logDataOf } from '../../statemachine/log-data.js';
import { PREVIEW, type Previewing } from '../../statemachine/preview.js';
import type { RaftLog } from '../../storage/types.js';

const MAX_AHEAD = 128;

/** Shows a state machine the writes that come next, as far as the log has them in memory. */
export class Previews {
  readonly #log: Pick<RaftLog, 'getCached'>;
  readonly #machine: Previewing;
  #shown = -1;

  constructor(log: Pick<RaftLog, 'getCached'>, machine: object) {
    this.#log = log;
    this.#machine = machine;
  }

  showAfter(calledIndex: number): void {
    if (this.#machine[PREVIEW] === undefined) return;
    this.#shown = Math.max(this.#shown, calledIndex);
    while (this.#shown < calledIndex + MAX_AHEAD) {
      const entry = this.#log.getCached(this.#shown + 1);
      if (entry === undefined) return;
      this.#shown++;
      const data = logDataOf(entry);
      if (data !== undefined) this.#machine[PREVIEW](data);
    }
  }
}
