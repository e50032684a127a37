import { SeededRandom } from 'kontiki/internal/simulator';
import { readStatus } from '../operator.js';
import type { Run } from '../run.js';
import { type PlannedFault, pick } from '../scenario.js';
import { ALL_FAULTS, FAULTS_WITHOUT_DIRECTORY, PART_FAULTS, START_FAULTS } from './index.js';

const DURATIONS_MS = [50, 500, 2000, 4000, 8000];
const QUIET_WITHIN_MS = 8000;

/** Starts each planned fault at its time. They overlap, unless one asks to be alone. */
export class FaultRunner {
  readonly #run: Run;
  readonly #active = new Set<PlannedFault>();
  #alone: PlannedFault | undefined;

  constructor(run: Run) {
    this.#run = run;
  }

  get isIdle(): boolean {
    return this.#active.size === 0;
  }

  get isOneAlone(): boolean {
    return this.#alone !== undefined;
  }

  plan(faults: readonly PlannedFault[]): void {
    for (const fault of faults) this.#run.spawn(this.#inject(fault));
  }

  async #inject(planned: PlannedFault): Promise<void> {
    const run = this.#run;
    const fault = ALL_FAULTS.find(({ name }) => name === planned.name);
    if (fault === undefined) throw new Error(`there is no fault "${planned.name}"`);
    const fits = [...FAULTS_WITHOUT_DIRECTORY, ...START_FAULTS, ...PART_FAULTS].includes(fault);
    if (run.scenario.hasOnlyDisks && !fits) return;
    await run.sleep(planned.atMs);
    while (this.isOneAlone) await run.sleep(100);
    if (run.isHealing) return;
    const random = new SeededRandom(planned.seed);
    let hasTold = false;
    run.isCalm = false;
    this.#active.add(planned);
    await fault.run({
      run,
      random,
      machine: pick(random, run.nodes),
      durationMs: pick(random, DURATIONS_MS) * random.between(0.5, 1),
      tell(text) {
        if (!hasTold) run.reach(`fault: ${fault.name}`);
        hasTold = true;
        run.note('fault', text);
      },
      alone: () => this.#becomeAlone(planned),
    });
    if (hasTold) run.note('fault', `end of "${fault.name}"`);
    this.#active.delete(planned);
    if (this.#alone === planned) this.#alone = undefined;
  }

  async #becomeAlone(planned: PlannedFault): Promise<boolean> {
    const run = this.#run;
    if (this.isOneAlone || run.isHealing) return false;
    this.#alone = planned;
    const endMs = run.nowMs + QUIET_WITHIN_MS;
    if (!(await run.until(() => this.#active.size === 1, QUIET_WITHIN_MS))) return false;
    while (run.nowMs < endMs) {
      await run.sleep(1000);
      const isClean = (await readStatus(run))?.findings.length === 0;
      if (isClean && run.nodes.every(({ isReady }) => isReady)) return true;
    }
    return false;
  }
}
