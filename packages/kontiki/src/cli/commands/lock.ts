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
import { withStore, withWatchTimeout } from './kv.js';

interface LockOptions extends ClientOptions {
  readonly ttl: number;
  readonly try?: boolean;
}

/** How long an interrupted waiter tries to leave the wait queue before it exits. */
const CLEANUP_MS = 2_000;

/** After the lock is lost, the command has this long to exit before it is killed. */
const KILL_GRACE_MS = 10_000;
/** A notice is printed after waiting this long for the command's remaining child processes. */
const NOTICE_MS = 1_000;

const FORWARDED_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;

/** `kontiki lock NAME -- COMMAND`: runs a command while holding the named lock. */
export function addLockCommand(program: Command, io: ConsoleIo): void {
  const command = program
    .command('lock <name> <command> [args...]')
    .addOption(
      new Option('--ttl <seconds>', 'release the lock this long after its holder dies')
        .argParser(integerFrom(1))
        .default(10),
    )
    .option('--try', 'fail immediately if the lock is held')
    .addHelpText(
      'after',
      '\nExits with the status of the command, which gets the fencing token in ' +
        'KONTIKI_LOCK_TOKEN.\nSignals are forwarded to every process that the command started, ' +
        'and the lock is\nreleased when all have exited. A signal repeated after a second kills ' +
        'them. If the\nlock is lost, the command gets SIGTERM, and SIGKILL 10 seconds later.',
    );
  addClientOptions(command, DEMO_GROUP_ID, 'the one that servers use by default').action(
    (name: string, program_: string, args: string[], options: LockOptions) =>
      runLocked(name, [program_, ...args], options, io),
  );
}

/**
 * Routes signals to a replaceable handler. Swapping listeners instead would leave a gap in which a
 * signal could end this process and orphan the command.
 */
class Signals {
  #take: (signal: NodeJS.Signals) => void;
  readonly #listener = (signal: NodeJS.Signals) => this.#take(signal);

  constructor(take: (signal: NodeJS.Signals) => void) {
    this.#take = take;
    for (const signal of FORWARDED_SIGNALS) process.on(signal, this.#listener);
  }

  handTo(take: (signal: NodeJS.Signals) => void): void {
    this.#take = take;
  }

  close(): void {
    for (const signal of FORWARDED_SIGNALS) process.off(signal, this.#listener);
  }
}

async function runLocked(
  name: string,
  command: readonly string[],
  options: LockOptions,
  io: ConsoleIo,
): Promise<void> {
  const status = await withStore(withWatchTimeout(options), io, async (store, inactivity) => {
    const waiting = new AbortController();
    const signals = new Signals((signal) =>
      waiting.abort(new CommandEnded(128 + constants.signals[signal])),
    );
    let lock: HeldLock | undefined;
    try {
      lock = await take(store, name, options, waiting.signal);
      if (lock === undefined) throw new CliError(`the lock ${name} is already held`);
      // Renewals are too rare for the inactivity timeout; the lease detects outages itself.
      inactivity.ignore();
      waiting.signal.throwIfAborted();
      return await run(command, lock, signals, io);
    } finally {
      signals.close();
      if (lock !== undefined) await release(lock, options.timeout * 1000, io);
    }
  });
  if (status !== 0) throw new CommandEnded(status);
}

/** Waits for the lock. An abort also leaves the wait queue, so that others are not blocked. */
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
    if (signal.aborted) await Promise.race([store.settled(), pause(CLEANUP_MS)]);
    throw error;
  }
}

/** A failed release is only reported: the command's exit status still counts. */
async function release(lock: HeldLock, timeoutMs: number, io: ConsoleIo): Promise<void> {
  if (!lock.isHeld) return;
  try {
    const isLate = pause(timeoutMs).then(() => Promise.reject(new Error('no reply')));
    await Promise.race([lock.release(), isLate]);
  } catch (error) {
    io.err.write(
      escaped`kontiki lock: ${lock.name} could not be released, and expires after its TTL: ` +
        `${lineOf(error)}\n`,
    );
  }
}

/** Does not keep the process alive. */
function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false });
}

/**
 * Runs the command and returns its exit status, once all processes that it started have exited: the
 * lock covers them too.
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
  const lost = () => job.end(KILL_GRACE_MS);
  lock.signal.addEventListener('abort', lost);
  try {
    const status = await job.status.catch((error) => {
      throw new CliError(`cannot run ${program}: ${messageOf(error)}`);
    });
    const ended = job.ended().then(() => true);
    if ((await Promise.race([ended, pause(NOTICE_MS)])) !== true) {
      io.err.write(
        escaped`kontiki lock: ${lock.name} is held until all children of ${program} exit\n`,
      );
    }
    await ended;
    if (lock.signal.aborted) throw new CliError(`the lock was lost while ${program} ran`);
    return status;
  } finally {
    lock.signal.removeEventListener('abort', lost);
  }
}
