import { fileURLToPath } from 'node:url';

const KILLER = new URL('../../dist/node/gateway/kill-threads.test-support.js', import.meta.url);
/** A client may send a request on a kept connection before it has heard of that one's end. */
const NOTICED_WITHIN_MS = 1000;

/** Whether a request has failed by the end of its connection, and not with a reply. */
const isBrokenConnection = (error: unknown): boolean =>
  ['ECONNRESET', 'EPIPE'].includes(`${(error as NodeJS.ErrnoException | undefined)?.code}`);

/** The record of when each node was losing a gateway thread. */
export class ThreadKills {
  /** The threads that have exited. */
  count = 0;
  /** By node: when the last kill was over, which is infinite while it lasts. */
  readonly #endedAtMs = new Map<number, number>();
  /** The nodes whose last victim has no successor yet. */
  readonly #replacing = new Set<number>();

  /** The variables with which a node kills one of its threads at each SIGUSR2. */
  static environment(): Record<string, string> {
    const preload = `--require ${JSON.stringify(fileURLToPath(KILLER))}`;
    return { NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${preload}` };
  }

  /** Threads that start all the time would leave a slow machine no CPU time for the requests. */
  get isReplacing(): boolean {
    const isDying = [...this.#endedAtMs.keys()].some((node) => this.#isPending(node));
    return isDying || this.#replacing.size > 0;
  }

  begin(node: number): void {
    this.#endedAtMs.set(node, Number.POSITIVE_INFINITY);
    this.#replacing.add(node);
  }

  /** The node had no thread to kill, or has ended as a whole. */
  cancel(node: number): void {
    this.#end(node);
    this.#replacing.delete(node);
  }

  onLog(node: number, line: string): void {
    if (line === 'thread killer: none serves') this.cancel(node);
    else if (line === 'thread killer: one has exited') {
      this.count++;
      this.#end(node);
    } else if (line === 'thread killer: a new one serves') this.#replacing.delete(node);
  }

  wasKilling(node: number, sinceMs: number): boolean {
    return (this.#endedAtMs.get(node) ?? Number.NEGATIVE_INFINITY) + NOTICED_WITHIN_MS >= sinceMs;
  }

  /** A thread costs its own connections, and nothing else (O-111). */
  excuses(node: number, sinceMs: number, error: unknown): boolean {
    return isBrokenConnection(error) && this.wasKilling(node, sinceMs);
  }

  #isPending(node: number): boolean {
    return this.#endedAtMs.get(node) === Number.POSITIVE_INFINITY;
  }

  #end(node: number): void {
    if (this.#isPending(node)) this.#endedAtMs.set(node, performance.now());
  }
}
