/** What the work on a copy has at hand, from one command of the operator to the next. */
import { setMaxListeners } from 'node:events';
import type { Logger, Runtime, Timer } from 'kontiki';
import type { DataAccess, SmallReads } from '../client/data/data-access.js';
import { loopSize } from '../common/loop-size.js';
import type { Task } from '../common/scheduler.js';
import { addAbortListener, removeAbortListener } from '../common/signals.js';
import { APPLIED } from '../db/positions.js';
import type { Entry, Range, Reader, Table } from '../db/types.js';
import { StoreError, withNextStep } from '../model/errors.js';
import { CARRIED_PREFIXES, EVERY_ROW } from '../om/site/carried.js';
import type { SiteCommands } from '../om/site/commands.js';
import type { SiteHost } from '../om/site/host.js';
import { SITE, type SiteRow } from '../om/state/site-tables.js';
import type { SiteAccess } from '../rpc/api/site-api.js';
import type { ArgsOf, ResultOf } from '../rpc/control/service.js';
import type { Row } from './format/contents.js';
import { Copy } from './format/copy.js';
import type { OpenTarget } from './targets/open-target.js';
import type { Target } from './targets/target.js';

export const PAGE_ROWS = loopSize(500, 4);

export interface SiteDependencies {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly data: Pick<DataAccess, 'read' | 'write'> & Pick<SmallReads, 'readSmall'>;
  readonly task: Pick<Task, 'step' | 'run'>;
  readonly openTarget: OpenTarget;
}

/** Reads the latest state each time, or one moment. */
export type Read = SiteHost['read'];

export const indexOf = (rows: Pick<Reader, 'get'>): number => rows.get(APPLIED, '')?.index ?? -1;

export async function* pagesOf<Value>(
  read: Read,
  table: Table<Value>,
  { prefix = '', from = '' }: Pick<Range, 'prefix' | 'from'> = {},
  size = PAGE_ROWS,
) {
  for (let range = { prefix, from, isBulk: true }; ; ) {
    const page: Entry<Value>[] = await read((rows) => rows.scan(table, range).take(size));
    if (page.length > 0) yield page;
    if (page.length < size) return;
    range = { ...range, from: `${page.at(-1)?.[0]}\0` };
  }
}

/** The store's rows of some tables, by default of all carried ones, in the order of their keys. */
export async function* storedPages(read: Read, prefixes = CARRIED_PREFIXES): AsyncGenerator<Row[]> {
  for (const prefix of prefixes) yield* pagesOf(read, EVERY_ROW, { prefix });
}

export async function* flat<Item>(pages: AsyncIterable<readonly Item[]>): AsyncGenerator<Item> {
  for await (const page of pages) yield* page;
}

export function accessOf({ keyring }: SiteHost, site: SiteRow): SiteAccess {
  const text = keyring.unsealLocal(site.access);
  if (text !== undefined) return JSON.parse(text);
  const problem = `the copy key is sealed under the master key ${site.access.masterKeyId}`;
  const next = 'Start this node with that key, or repeat `site set` or `site follow` in full';
  throw withNextStep('InvalidConfiguration', `${problem}, which this node lacks`, next);
}

/** A signal that aborts with its parent, and when it is disposed. */
export class Scope implements Disposable {
  readonly signal: AbortSignal;
  readonly #controller = new AbortController();
  readonly #parent: AbortSignal;
  readonly #abort = (): void => this.#controller.abort(this.#parent.reason);

  constructor(parent: AbortSignal) {
    this.signal = this.#controller.signal;
    this.#parent = parent;
    // The clients of the datanodes add a listener for each block in flight.
    setMaxListeners(0, this.signal);
    if (parent.aborted) this.#abort();
    else addAbortListener(parent, this.#abort);
  }

  [Symbol.dispose](): void {
    removeAbortListener(this.#parent, this.#abort);
    this.#controller.abort(new StoreError('Unavailable', 'the work on the copy has begun anew'));
  }
}

export class Session {
  readonly host: SiteHost;
  readonly deps: SiteDependencies;
  readonly signal: AbortSignal;
  /** Undefined after the copy was removed. */
  readonly serial: number | undefined;
  /** The bytes that were sent or fetched. */
  movedBytes = 0;
  #target: Target | undefined;
  #copy: Copy | undefined;

  constructor(
    host: SiteHost,
    deps: SiteDependencies,
    signal: AbortSignal,
    serial: number | undefined,
  ) {
    this.host = host;
    this.deps = deps;
    this.signal = signal;
    this.serial = serial;
  }

  get site(): SiteRow {
    const site = this.host.read((rows) => rows.get(SITE, ''));
    if (site !== undefined && site.serial === this.serial) return site;
    throw new StoreError('Unavailable', 'the copy was set up anew');
  }

  /** Logs a command, which has no effect if the operator has changed the set-up meanwhile. */
  async log<Name extends keyof SiteCommands>(
    method: Name,
    args: Omit<ArgsOf<SiteCommands, Name>, 'serial'>,
  ): Promise<ResultOf<SiteCommands, Name>> {
    this.signal.throwIfAborted();
    const fenced = { ...args, serial: this.serial };
    return (await this.host.om.call(method, fenced as never)) as ResultOf<SiteCommands, Name>;
  }

  /** Gives way to clients. */
  step(signal = this.signal): Promise<void> {
    return this.deps.task.step('routine', signal);
  }

  /** With `isChecked`, it reads again that the target still has this store's copy. */
  async copy(isChecked = false): Promise<Copy> {
    if (this.#copy !== undefined && !isChecked) return this.#copy;
    const { site, signal, deps } = this;
    const access = accessOf(this.host, site);
    this.#target ??= await deps.openTarget(access);
    const copy = await Copy.open({ target: this.#target, access, runtime: deps.runtime, signal });
    if (copy.id !== site.copyId) {
      const next = 'Check the URL or the mount, or repeat `site set` or `site follow`';
      throw withNextStep('InvalidConfiguration', `${site.url} holds another copy now`, next);
    }
    this.#copy = copy;
    return copy;
  }
}

/** Runs a round at an interval, and at once for a caller who asks for one. */
export class Rounds {
  /** Why the last round has failed. */
  failure: Error | undefined;
  readonly #session: Session;
  #waiting: { resolve(): void; reject(error: unknown): void }[] = [];
  #wake: (() => void) | undefined;
  #hasEnded = false;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Settles as the next round does that begins after this call. */
  ask(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#hasEnded) reject(this.#session.signal.reason);
      else this.#waiting.push({ resolve, reject });
      this.#wake?.();
    });
  }

  /** Never rejects: no state of the target may stop the node. */
  async run(round: (isAsked: boolean) => Promise<void>, pauseMs: () => number): Promise<void> {
    const { signal, deps } = this.#session;
    while (!signal.aborted) {
      const waiting = this.#waiting.splice(0);
      try {
        await round(waiting.length > 0);
        if (this.failure !== undefined) deps.logger.log('info', 'the copy works again');
        this.failure = undefined;
        for (const { resolve } of waiting) resolve();
      } catch (error) {
        if (!signal.aborted) this.#report(error as Error);
        for (const { reject } of waiting) reject(signal.aborted ? signal.reason : error);
      }
      if (this.#waiting.length === 0 && !signal.aborted) await this.#pause(pauseMs());
    }
    this.#hasEnded = true;
    for (const { reject } of this.#waiting) reject(signal.reason);
  }

  #report(error: Error): void {
    const text = `a round of the copy has failed, and will be retried: ${error.message}`;
    const details = error instanceof StoreError ? undefined : { error };
    this.#session.deps.logger.log(this.failure === undefined ? 'warn' : 'debug', text, details);
    this.failure = error;
  }

  #pause(delayMs: number): Promise<void> {
    const { signal, deps } = this.#session;
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#wake = undefined;
        timer.cancel();
        removeAbortListener(signal, wake);
        resolve();
      };
      const timer: Timer = deps.runtime.timers.schedule(delayMs, wake);
      this.#wake = wake;
      addAbortListener(signal, wake);
    });
  }
}
