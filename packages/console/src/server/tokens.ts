import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';

const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();

export const isSameSecret = (a: string, b: string): boolean =>
  timingSafeEqual(digestOf(a), digestOf(b));

/** A map whose entries expire. When it is full, the oldest entry goes. */
export class ExpiringMap<Value> {
  readonly #entries = new Map<string, { value: Value; untilMs: number }>();
  readonly #lifeMs: number;
  readonly #capacity: number;
  readonly #nowMs: () => number;

  constructor(lifeMs: number, capacity: number, nowMs: () => number = Date.now) {
    this.#lifeMs = lifeMs;
    this.#capacity = capacity;
    this.#nowMs = nowMs;
  }

  /** Stores the value under a new, unguessable key. */
  issue(value: Value): string {
    const token = randomBytes(32).toString('base64url');
    this.set(token, value);
    return token;
  }

  set(key: string, value: Value): void {
    const nowMs = this.#nowMs();
    this.#entries.delete(key);
    for (const [oldest, { untilMs }] of this.#entries) {
      if (untilMs > nowMs && this.#entries.size < this.#capacity) break;
      this.#entries.delete(oldest);
    }
    this.#entries.set(key, { value, untilMs: nowMs + this.#lifeMs });
  }

  get(key: string): Value | undefined {
    const entry = this.#entries.get(key);
    return entry !== undefined && entry.untilMs > this.#nowMs() ? entry.value : undefined;
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }
}
