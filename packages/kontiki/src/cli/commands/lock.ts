import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { messageOf } from '../../common/errors.js';
import { escaped } from '../../common/printable.js';
import type { HeldLock, StoreClient } from '../../recipes/index.js';
import { CliError, CommandEnded, lineOf } from '../cli-error.js';
import { addClientOptions, type ClientOptions } from '../client.js';
import type { ConsoleIo } from '../console-io.js';
import { Job } from '../lock/job.js';
import { DEMO_GROUP_ID } from '../machines.js';
import { integerFrom } from '../options.js';
import { patient, withStore } from './kv.js';

interface LockOptions extends ClientOptions {
  readonly ttl: number;
  readonly try?: boolean;
}

/** Whoever is ended while it waits says so to the servers, but not for longer than this. */
const FAREWELL_MS = 2_000;

/** A command whose lock was lost is killed when it does not end in time. */
const LOST_MS = 10_000;
/** Who has to wait for what a command left behind is told so. */
const PATIENCE_MS = 1_000;

const PASSED_ON = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;

/** `kontiki lock NAME -- COMMAND`: runs a command while nobody else runs one under that name. */
export function addLockCommand(program: Command, io: ConsoleIo): void {
  const command = program
    .command('lock <name> <command> [args...]')
    .addOption(
      new Option('--ttl <seconds>', 'the lock is free so long after its holder died')
        .argParser(integerFrom(1))
        .default(10),
    )
    .option('--try', 'fail at once when somebody has the lock')
    .addHelpText(
      'after',
      '\nIt ends with the status of the command. KONTIKI_LOCK_TOKEN in its environment is the ' +
        'fencing\ntoken. Signals go to all that the command has started, and the lock is free ' +
        'when nothing\nof that runs any more. A signal that comes again after a second kills. ' +
        'When the lock is\nlost, the command gets SIGTERM, and SIGKILL 10 seconds later.',
    );
  addClientOptions(command, DEMO_GROUP_ID, 'the one that servers use by default').action(
    (name: string, program_: string, args: string[], options: LockOptions) =>
      runLocked(name, [program_, ...args], options, io),
  );
}

/**
 * Signals to this process, for whoever deals with them now: without a gap, in which one would end
 * this process and leave the command behind.
 */
class Signals {
  #take: (signal: NodeJS.Signals) => void;
  readonly #listener = (signal: NodeJS.Signals) => this.#take(signal);

  constructor(take: (signal: NodeJS.Signals) => void) {
    this.#take = take;
    for (const signal of PASSED_ON) process.on(signal, this.#listener);
  }

  handTo(take: (signal: NodeJS.Signals) => void): void {
    this.#take = take;
  }

  close(): void {
    for (const signal of PASSED_ON) process.off(signal, this.#listener);
  }
}

async function runLocked(
  name: string,
  command: readonly string[],
  options: LockOptions,
  io: ConsoleIo,
): Promise<void> {
  const status = await withStore(patient(options), io, async (store, silence) => {
    const waiting = new AbortController();
    const signals = new Signals((signal) =>
      waiting.abort(new CommandEnded(128 + constants.signals[signal])),
    );
    let lock: HeldLock | undefined;
    try {
      lock = await take(store, name, options, waiting.signal);
      if (lock === undefined) throw new CliError(`somebody has the lock ${name}`);
      // The lease tells when the servers have been away for too long; it asks them seldom.
      silence.ignore();
      waiting.signal.throwIfAborted();
      return await run(command, lock, signals, io);
    } finally {
      signals.close();
      if (lock !== undefined) await release(lock, options.timeout * 1000, io);
    }
  });
  if (status !== 0) throw new CommandEnded(status);
}

/**
 * Waits for the lock. The signal ends that, and the place in the line, which would block others.
 */
async function take(
  store: StoreClient,
  name: string,
  options: LockOptions,
  signal: AbortSignal,
): Promise<HeldLock | undefined> {
  const settings = { ttlMs: options.ttl * 1000, value: `pid ${process.pid}`, signal };
  try {
    return await (options.try === true
      ? store.tryLock(name, settings)
      : store.lock(name, settings));
  } catch (error) {
    if (signal.aborted) await Promise.race([store.settled(), pause(FAREWELL_MS)]);
    throw error;
  }
}

/** What the command did counts, whether or not the servers hear of its end. */
async function release(lock: HeldLock, timeoutMs: number, io: ConsoleIo): Promise<void> {
  if (!lock.isHeld) return;
  try {
    const isLate = pause(timeoutMs).then(() => Promise.reject(new Error('no answer')));
    await Promise.race([lock.release(), isLate]);
  } catch (error) {
    io.err.write(
      escaped`kontiki lock: ${lock.name} is not released, but free when its time is over: ` +
        `${lineOf(error)}\n`,
    );
  }
}

/** Does not keep the process alive. */
function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false });
}

/**
 * The exit status of the command. The lock is for all that it starts: somebody else may have it
 * when nothing of that runs any more.
 */
async function run(
  command: readonly string[],
  lock: HeldLock,
  signals: Signals,
  io: ConsoleIo,
): Promise<number> {
  const [program = ''] = command;
  if (lock.signal.aborted) throw new CliError(`the lock was lost before ${program} ran`);
  const job = new Job(command, { ...process.env, KONTIKI_LOCK_TOKEN: String(lock.token) });
  signals.handTo((signal) => job.passOn(signal));
  const lost = () => job.end(LOST_MS);
  lock.signal.addEventListener('abort', lost);
  try {
    const status = await job.status.catch((error) => {
      throw new CliError(`cannot run ${program}: ${messageOf(error)}`);
    });
    const ended = job.ended().then(() => true);
    if ((await Promise.race([ended, pause(PATIENCE_MS)])) !== true) {
      io.err.write(
        escaped`kontiki lock: ${lock.name} is held until all that ${program} started ends\n`,
      );
    }
    await ended;
    if (lock.signal.aborted) throw new CliError(`the lock was lost while ${program} ran`);
    return status;
  } finally {
    lock.signal.removeEventListener('abort', lost);
  }
}
