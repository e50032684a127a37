import {
  checkLinearizability,
  describeVerdict,
  HistoryRecorder,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
} from 'kontiki/testing';
import { isStoreError } from 'kontiki-objectstore';
import { bytesOf, identify, type Value } from './contents.js';
import type { Condition, Endpoint } from './endpoints.js';
import { EXPIRY_MS, GRACE_MS } from './settings.js';

export interface HistoryDependencies {
  /** Whether the faults since then allow a request at this endpoint to fail. */
  excuses(endpoint: Endpoint, sinceMs: number, error?: unknown): boolean;
  onFinding(what: string): void;
  onSlow(what: string): void;
}

/** S3 does not say whether a deleted key existed. */
const MODEL: typeof keyValueModel = {
  ...keyValueModel,
  apply: (state, input) =>
    input.kind === 'delete'
      ? { state: undefined, output: undefined }
      : keyValueModel.apply(state, input),
};

const SLOW_MS = 4000;

export const FAILED = Symbol('failed');

/** Makes requests, records them, and reports those that fail without an excuse. */
export class History {
  readonly counts = { answered: 0, excused: 0, slowestMs: 0 };
  /** Every key that a write has named. */
  readonly keys = new Set<string>();
  readonly #deps: HistoryDependencies;
  readonly #recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>({
    nowMs: () => performance.now(),
  });

  constructor(dependencies: HistoryDependencies) {
    this.#deps = dependencies;
  }

  get(endpoint: Endpoint, key: string): Promise<KeyValueOutput | typeof FAILED> {
    return this.#call(endpoint, { kind: 'get', key }, async () => {
      const bytes = await endpoint.get(key);
      if (bytes === undefined) return undefined;
      const { value, isIntact } = identify(bytes);
      if (!isIntact) this.#deps.onFinding(`${endpoint.name} returned ${value} for ${key}`);
      return value;
    });
  }

  /** Resolves to whether it was acknowledged. With `splitAt`, it is a multipart upload. */
  async put(endpoint: Endpoint, key: string, value: Value, splitAt?: number): Promise<boolean> {
    const bytes = bytesOf(value);
    const result = await this.#call(endpoint, { kind: 'put', key, value }, async () => {
      if (splitAt === undefined) await endpoint.put(key, bytes);
      else await endpoint.putParts(key, [bytes.subarray(0, splitAt), bytes.subarray(splitAt)]);
      return undefined;
    });
    return result !== FAILED;
  }

  /** Writes if the key has this content, or is absent. Resolves to the new entity tag if so. */
  async putIf(
    endpoint: Endpoint,
    key: string,
    value: Value,
    current: { readonly value: Value; readonly etag: string } | undefined,
  ): Promise<string | undefined | typeof FAILED> {
    const condition: Condition = current ? { ifMatch: current.etag } : { ifNoneMatch: '*' };
    const input = { kind: 'compareAndSet', key, expected: current?.value, value } as const;
    let etag: string | undefined;
    const result = await this.#call(endpoint, input, async () => {
      etag = await endpoint.put(key, bytesOf(value), condition);
      return etag !== undefined;
    });
    return result === FAILED ? FAILED : etag;
  }

  async delete(endpoint: Endpoint, key: string): Promise<void> {
    await this.#call(endpoint, { kind: 'delete', key }, async () => {
      await endpoint.delete(key);
      return undefined;
    });
  }

  /** Reports a violation. Returns the verdict, which is `unknown` if the search was too long. */
  check(): string {
    const verdict = checkLinearizability(MODEL, this.#recorder.history);
    if (verdict.result === 'violation') this.#deps.onFinding(describeVerdict(MODEL, verdict));
    return verdict.result;
  }

  async #call(
    endpoint: Endpoint,
    input: KeyValueInput,
    request: () => Promise<KeyValueOutput>,
  ): Promise<KeyValueOutput | typeof FAILED> {
    if (input.kind !== 'get') this.keys.add(input.key);
    const startMs = performance.now();
    const call = this.#recorder.invoke(endpoint.name, input);
    try {
      const output = await request();
      call.ok(output);
      this.counts.answered++;
      if (!this.#deps.excuses(endpoint, startMs)) {
        const tookMs = Math.round(performance.now() - startMs);
        this.counts.slowestMs = Math.max(this.counts.slowestMs, tookMs);
        if (tookMs > SLOW_MS) {
          this.#deps.onSlow(`${JSON.stringify(input)} at the ${endpoint.name} took ${tookMs} ms`);
        }
      }
      return output;
    } catch (error) {
      if (input.kind === 'get') call.failed();
      else call.unknown();
      const isExcused = this.#deps.excuses(endpoint, startMs, error);
      if (isExcused || this.#hasOutlasted(input, startMs, error)) {
        this.counts.excused++;
      } else {
        const after = `after ${Math.round(performance.now() - startMs)} ms`;
        const what = `${input.kind} of ${input.key} at the ${endpoint.name}`;
        this.#deps.onFinding(`${what} failed ${after}, with a majority up: ${error}`);
      }
      return FAILED;
    }
  }

  /** On a slow machine a request may outlast the short lease or grace period of this test. */
  #hasOutlasted({ kind, key }: KeyValueInput, startMs: number, error: unknown): boolean {
    const nowMs = performance.now();
    const isExpired =
      isStoreError(error, 'UploadExpired') || (error as Error).name === 'RequestTimeout';
    if (kind !== 'get') return nowMs - startMs > EXPIRY_MS / 2 && isExpired;
    return this.#recorder.history.some(
      (other) =>
        other.input.key === key &&
        other.input.kind !== 'get' &&
        Math.max(startMs, other.invokedMs) < nowMs - GRACE_MS &&
        (other.outcome !== 'ok' || other.returnedMs >= startMs),
    );
  }
}
