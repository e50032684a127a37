import type { Timer } from '../../common/runtime.js';
import type { OutgoingMessage, RpcStatus } from '../../rpc/transport.js';
import type { Links } from './links.js';
import { type Message, matches, type Route } from './messages.js';
import type { Rule } from './rules.js';

/** An item that travels in one direction of a stream. */
export type Item =
  | { readonly what: 'message'; readonly content: OutgoingMessage }
  | { readonly what: 'halfClose' }
  | { readonly what: 'end'; readonly status: RpcStatus };

interface Waiting {
  readonly item: Item;
  readonly arrivedMs: number;
  /** The rules that the item has already passed. */
  readonly passed: Set<Rule>;
  /** The interceptor whose promise the item is waiting for. */
  interceptedBy: Rule | undefined;
}

/** Callbacks from a passage to its stream. */
export interface PassageHooks {
  deliver(item: Item): void;
  /** An interceptor threw. */
  failed(error: unknown): void;
}

/** One direction of a stream. Items that the rules hold are queued here, in order. */
export class Passage {
  readonly #links: Links;
  readonly #route: Route;
  readonly #hooks: PassageHooks;
  #queue: Waiting[] = [];
  #queuedBytes = 0;
  /** The rule that dropped an item; all later items are dropped too. */
  #lostBy: Rule | undefined;
  #timer: Timer | undefined;
  #isPaused = false;
  #isStopped = false;

  constructor(links: Links, route: Route, hooks: PassageHooks) {
    this.#links = links;
    this.#route = route;
    this.#hooks = hooks;
  }

  /** The total size of the queued items. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Whether an item was dropped by a rule that has since ended, so the stream must fail. */
  get isBroken(): boolean {
    return this.#lostBy !== undefined && !this.#links.rules.has(this.#lostBy);
  }

  push(item: Item): void {
    if (this.#isStopped || this.#lostBy !== undefined) return;
    if (this.#queue.length === 0 && this.#links.isCalm && !this.#isPaused) {
      this.#hooks.deliver(item);
      return;
    }
    const arrivedMs = this.#links.nowMs;
    this.#queue.push({ item, arrivedMs, passed: new Set(), interceptedBy: undefined });
    this.#queuedBytes += sizeOf(item);
    this.pump();
  }

  /** Delivers the items that need not wait. */
  pump(): void {
    this.#timer?.cancel();
    while (!this.#isPaused && !this.#isStopped && this.#lostBy === undefined) {
      const head = this.#queue[0];
      if (head === undefined || !this.#mayPass(head)) return;
      this.#queue.shift();
      this.#queuedBytes -= sizeOf(head.item);
      this.#hooks.deliver(head.item);
    }
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#links.later(() => this.pump());
  }

  /** Stops delivering items. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#drop();
  }

  #drop(): void {
    this.#queue = [];
    this.#queuedBytes = 0;
  }

  #activeRules(): Rule[] {
    return [...this.#links.rules].filter(
      ({ action, filter }) => action !== 'cut' && matches(filter, this.#route),
    );
  }

  #mayPass(head: Waiting): boolean {
    const { interceptedBy } = head;
    if (interceptedBy !== undefined && this.#links.rules.has(interceptedBy)) return false;
    for (const rule of this.#activeRules()) {
      if (!head.passed.has(rule) && !this.#passes(head, rule)) return false;
    }
    return true;
  }

  #passes(head: Waiting, rule: Rule): boolean {
    switch (rule.action) {
      case 'cut':
        return true;
      case 'hold':
        return false;
      case 'lose':
        this.#lose(rule);
        return false;
      case 'delay': {
        const leftMs = head.arrivedMs + rule.delayMs - this.#links.nowMs;
        if (leftMs > 0) {
          this.#timer = this.#links.after(leftMs, () => this.pump());
          return false;
        }
        head.passed.add(rule);
        return true;
      }
      case 'intercept':
        return this.#isLetThrough(head, rule);
    }
  }

  #isLetThrough(head: Waiting, rule: Rule & { action: 'intercept' }): boolean {
    head.passed.add(rule);
    const message = messageOf(head.item, this.#route);
    if (message === undefined) return true;
    try {
      const verdict = rule.interceptor(message);
      if (verdict instanceof Promise) {
        head.interceptedBy = rule;
        verdict.then(
          (late) => this.#judged(head, rule, late),
          (error) => this.#fail(error),
        );
        return false;
      }
      if (verdict !== 'lose') return !this.#isStopped;
      this.#lose(rule);
    } catch (error) {
      this.#fail(error);
    }
    return false;
  }

  #judged(head: Waiting, rule: Rule, verdict: 'lose' | void): void {
    if (this.#queue[0] !== head) return;
    head.interceptedBy = undefined;
    if (verdict === 'lose') this.#lose(rule);
    else this.pump();
  }

  #lose(rule: Rule): void {
    this.#lostBy = rule;
    this.#drop();
  }

  #fail(error: unknown): void {
    this.#links.noteFailure(error);
    if (!this.#isStopped) this.#hooks.failed(error);
  }
}

function sizeOf(item: Item): number {
  if (item.what !== 'message') return 0;
  const { content } = item;
  if (content instanceof Uint8Array) return content.length;
  return content.reduce((sum, part) => sum + part.length, 0);
}

/** The message shown to interceptors. The end of a stream is shown only if it is an error. */
function messageOf(item: Item, route: Route): Message | undefined {
  if (item.what === 'halfClose') return undefined;
  if (item.what === 'end') {
    if (item.status.code === 0) return undefined;
    return { ...route, bytes: undefined, status: item.status };
  }
  const { content } = item;
  return {
    ...route,
    get bytes() {
      return content instanceof Uint8Array ? content : new Uint8Array(Buffer.concat(content));
    },
    status: undefined,
  };
}
