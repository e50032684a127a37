import { HistoryRecorder, type KeyValueInput, type KeyValueOutput } from 'kontiki/testing';
import { messageOf } from '#src/model/errors.js';
import { identify, type Value } from '../../chaos/contents.js';
import type { Run } from '../run.js';

export const FAILED = Symbol('failed');

/** What the clients asked and were told. A name is `BUCKET/KEY`. */
export class History {
  readonly recorder: HistoryRecorder<KeyValueInput, KeyValueOutput>;
  /** The values that any write has named for each key. */
  readonly written = new Map<string, Set<Value>>();
  /** The keys that a lifecycle rule deletes, and the time from which it may. */
  readonly expiresAtMs = new Map<string, number>();
  /** The acknowledged writes to the bucket with versioning. */
  readonly versions: { key: string; name: string; startedMs: number; endedMs: number }[] = [];
  /** The keys of which a restore, a recovery or a repair may have undone a write. */
  readonly undone = new Set<string>();
  answered = 0;
  /** The operator has begun to delete everything. */
  isOver = false;
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
    this.recorder = new HistoryRecorder({ nowMs: () => run.nowMs });
  }

  /**
   * Records a request, which may have several effects. A write that fails may still take effect.
   */
  async call(
    client: string,
    inputs: readonly KeyValueInput[],
    request: () => Promise<KeyValueOutput>,
  ): Promise<KeyValueOutput | typeof FAILED> {
    for (const input of inputs) {
      if ('value' in input) this.#valuesOf(input.key).add(input.value);
    }
    const { tolerance, nowMs } = this.#run;
    if (tolerance.mayBeUndone({ startedMs: nowMs, endedMs: nowMs })) {
      for (const { kind, key } of inputs) if (kind !== 'get') this.mayDismiss(key);
    }
    const calls = inputs.map((input) => this.recorder.invoke(client, input));
    const text = inputs.map((input) => Object.values(input).join(' ')).join(', ');
    try {
      const output = await request();
      for (const call of calls) call.ok(output);
      this.answered++;
      this.#run.note('client', `${client}: ${text} -> ${output ?? 'ok'}`);
      return output;
    } catch (error) {
      if (inputs[0]?.kind === 'get') calls[0]?.failed();
      this.#run.note('client', `${client}: ${text} failed: ${messageOf(error)}`);
      this.#run.emit((observer) => observer.onClientError?.(error));
      return FAILED;
    }
  }

  /** Reads a key. Wrong bytes end the run at once, whatever the faults were. */
  get(client: string, key: string, read: () => Promise<Buffer | undefined>) {
    return this.call(client, [{ kind: 'get', key }], async () => {
      const bytes = await read();
      if (bytes === undefined) return undefined;
      const { value } = identify(bytes);
      // An OM that was put back from an old copy gives out the ids of versions again.
      const [name = key] = this.undone.has(key) ? key.split('?') : [];
      if (!this.#valuesOf(name).has(value)) {
        this.#run.fail(
          'right bytes',
          `${client} read ${value} from ${key}, which nobody wrote there`,
        );
      }
      return value;
    });
  }

  /** The writes that had not been answered by then may be undone. */
  undoSince(sinceMs: number): void {
    for (const operation of this.recorder.history) {
      const isKept = operation.outcome === 'ok' && operation.returnedMs < sinceMs;
      if (!isKept && operation.input.kind !== 'get') this.undone.add(operation.input.key);
    }
    // Such a version may be the current one again, or its delete marker may be gone.
    for (const { key, name } of this.versions) if (this.undone.has(name)) this.undone.add(key);
    const kept = this.versions.filter(({ name }) => !this.undone.has(name));
    this.versions.splice(0, Infinity, ...kept);
  }

  /** From now on, a repair may delete this key at any time. */
  mayDismiss(key: string): void {
    for (const name of [key, key.split('?')[0] ?? key]) this.undone.add(name);
  }

  /**
   * The value that each key must have now: that of an acknowledged write which began after every
   * other write to the key had ended.
   */
  certainValues(): Map<string, Value> {
    const last = new Map<string, { value: Value | undefined; endMs: number }>();
    for (const operation of this.isOver ? [] : this.recorder.history) {
      const { input, invokedMs } = operation;
      const isAnswered = operation.outcome === 'ok';
      if (input.kind === 'get' || (isAnswered && operation.output === false)) continue;
      const earlierEndMs = last.get(input.key)?.endMs ?? -1;
      const endMs = Math.max(earlierEndMs, isAnswered ? operation.returnedMs : Infinity);
      const isCertain = isAnswered && earlierEndMs < invokedMs && input.kind !== 'delete';
      last.set(input.key, { value: isCertain ? input.value : undefined, endMs });
    }
    const certain = new Map<string, Value>();
    for (const [key, { value }] of last) {
      const mayHaveExpired = this.#run.nowMs >= (this.expiresAtMs.get(key) ?? Infinity);
      if (value !== undefined && !mayHaveExpired && !this.undone.has(key)) certain.set(key, value);
    }
    return certain;
  }

  #valuesOf(key: string): Set<Value> {
    const values = this.written.get(key) ?? new Set();
    this.written.set(key, values);
    return values;
  }
}
