import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Machine, settingFlags } from '../drives/machine.js';
import type { Drive } from '../drives/shared.js';
import type { Question } from './probe.js';
import { driveCostOf, usageOf } from './usage.js';

const PROBE = fileURLToPath(new URL('./probe.js', import.meta.url));
const WAIT_MS = 2 * 3_600_000;
/** The timer's first backup would fall into some measurements and not into others. */
export const NO_TIMED_BACKUP = 'om.backupIntervalMs=0';

/** Asks ever less often, since each question costs the node some of the time that is measured. */
export async function until(what: string, isDone: () => Promise<boolean>): Promise<void> {
  for (const startMs = Date.now(); !(await isDone()); ) {
    const waitedMs = Date.now() - startMs;
    if (waitedMs > WAIT_MS) throw new Error(`waited two hours for ${what}`);
    await sleep(Math.min(5000, 200 + waitedMs / 5));
  }
}

/** The measured node. Each row brings it into the state that it needs, so any may be left out. */
export class AgedNode implements AsyncDisposable {
  readonly machine: Machine;
  readonly drives: readonly Drive[];
  /** The setting with which it runs and has settled, or '' for the defaults. */
  #settledWith: string | undefined;
  #hasBackup = false;

  private constructor(machine: Machine, drives: readonly Drive[]) {
    this.machine = machine;
    this.drives = drives;
  }

  static async on(
    drives: readonly Drive[],
    disks = drives.map(({ folder }) => folder),
  ): Promise<AgedNode> {
    process.env['KONTIKI_PROBE_ASKER'] = String(process.pid);
    // With --import, Node would start its four file threads before the command can ask for more.
    const options = { nodeFlags: [`--require=${PROBE}`], hasConsole: true };
    return new AgedNode(await Machine.on(disks, options), drives);
  }

  get usage() {
    return usageOf(this.machine.child.pid!);
  }

  async end(how: 'stop' | 'kill'): Promise<void> {
    this.#settledWith = undefined;
    await this.machine[how]();
  }

  emptyCaches(): void {
    for (const drive of this.drives) {
      drive.unmount();
      drive.mount();
    }
  }

  /** Returns the cost until it is ready, and from then on. */
  async restart(how: 'stop' | 'kill', setting = '', caches: 'empty' | 'kept' = 'empty') {
    await this.end(how);
    if (caches === 'empty') this.emptyCaches();
    const flags = setting === '' ? [] : settingFlags(setting);
    const ready = await driveCostOf(this.drives, () => this.machine.start(flags));
    const settled = await this.costWithPauseOf(() => this.untilAtRest());
    this.#settledWith = setting;
    return { ready, settled };
  }

  /** Has it run with a clean `status`, and with no backup due. */
  async run(setting = ''): Promise<void> {
    if (setting !== NO_TIMED_BACKUP) await this.ensureBackup();
    if (this.#settledWith !== setting) await this.restart('stop', setting, 'kept');
  }

  async ensureBackup(): Promise<void> {
    if (!this.#hasBackup) await this.backUp();
  }

  async backUp() {
    await this.run(NO_TIMED_BACKUP);
    await using store = await this.machine.connect();
    return await this.costWithPauseOf(async () => {
      const [failure] = (await store.admin.backUpToDisks()).failures;
      if (failure !== undefined) throw new Error(`the backup failed: ${failure.message}`);
      this.#hasBackup = true;
    });
  }

  /** Also waits for the tasks that follow a start. */
  async untilAtRest(): Promise<void> {
    await this.untilClean();
    await until('the end of all tasks', async () => (await this.machine.metric('task_left')) === 0);
  }

  async untilClean(): Promise<void> {
    await using store = await this.machine.connect();
    let shown = '';
    await until('a clean status', async () => {
      const codes = (await store.admin.status()).findings.map(({ code }) => code).join(', ');
      // A node that has ended is a finding too, and would be waited for in vain.
      this.machine.assertRunning();
      if (codes !== '' && codes !== shown) console.error(`  status reports ${codes}`);
      shown = codes;
      return codes === '';
    });
  }

  /** What the node and its drives do while `task` runs. */
  async costOf(task: () => Promise<unknown>) {
    const used = { cpuMs: 0, mainMs: 0 };
    const ofDrives = await driveCostOf(this.drives, async () => {
      const before = this.usage;
      await task();
      const { cpuMs, mainMs } = this.usage;
      Object.assign(used, { cpuMs: cpuMs - before.cpuMs, mainMs: mainMs - before.mainMs });
    });
    return { ...ofDrives, ...used };
  }

  /** Watching for pauses costs the main thread a little time. */
  async costWithPauseOf(task: () => Promise<unknown>) {
    await this.ask('begin-pauses');
    return { ...(await this.costOf(task)), pauseMs: await this.ask('longest-pause') };
  }

  async ask(question: Question): Promise<number> {
    const { child } = this.machine;
    child.send(question);
    return (await once(child, 'message', { signal: AbortSignal.timeout(120_000) }))[0];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.machine[Symbol.asyncDispose]();
  }
}
