/**
 * The one loop that moves the bytes of a read. Which replica, piece or block they come from is
 * decided by a *route*: a synchronous generator that yields one source after the other, and into
 * which the failure of a source is thrown. A route runs only between two sources, so no byte passes
 * through it, however many routes it delegates to.
 */

/** A source of consecutive bytes, or something that the route waits for. */
export type Step = AsyncIterable<Uint8Array> | Promise<unknown>;

export type Route<Result = void> = Generator<Step, Result, unknown>;

/** Tells a route where the next source must begin. */
export interface Progress {
  readonly position: number;
}

export type Next = IteratorResult<Uint8Array, undefined>;

export const END: Next = Object.freeze({ done: true, value: undefined });

/** For `yield*` in a route, in place of `await`. */
export function* waitFor<Result>(promise: Promise<Result>): Route<Result> {
  return (yield promise) as Result;
}

/** It takes one call of `next` at a time, and `return` at any time. */
export class ReadLoop implements AsyncIterableIterator<Uint8Array, undefined>, Progress {
  readonly #route: Route;
  #position: number;
  #source: AsyncIterator<Uint8Array> | undefined;
  #first: Promise<Next> | undefined;

  constructor(start: number, routeOf: (progress: Progress) => Route) {
    this.#position = start;
    this.#route = routeOf(this);
  }

  get position(): number {
    return this.#position;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Asks for the first bytes before `next` does. */
  begin(): this {
    this.#first = this.#pull();
    // The failure is thrown by `next`. If that is never called, the read has ended.
    this.#first.catch(() => undefined);
    return this;
  }

  next(): Promise<Next> {
    const first = this.#first;
    this.#first = undefined;
    return first ?? this.#pull();
  }

  /** The route ends first, because it may abort what its source is waiting for. */
  async return(): Promise<Next> {
    const source = this.#source;
    this.#source = undefined;
    this.#first = undefined;
    this.#route.return();
    await source?.return?.();
    return END;
  }

  async #pull(): Promise<Next> {
    let waiting: Promise<unknown> | undefined;
    for (;;) {
      let result: unknown;
      let failure: { readonly error: unknown } | undefined;
      try {
        if (waiting !== undefined) result = await waiting;
        else if (this.#source !== undefined) {
          const chunk = await this.#source.next();
          if (chunk.done !== true) {
            this.#position += chunk.value.length;
            return chunk;
          }
        }
      } catch (error) {
        failure = { error };
      }
      this.#source = undefined;
      const step = failure ? this.#route.throw(failure.error) : this.#route.next(result);
      if (step.done === true) return END;
      waiting = undefined;
      if (Symbol.asyncIterator in step.value) this.#source = step.value[Symbol.asyncIterator]();
      else waiting = step.value;
    }
  }
}
