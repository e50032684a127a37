import assert from 'node:assert/strict';
import {
  checkLinearizability,
  describeVerdict,
  HistoryRecorder,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
} from '../../testing/linearizability/index.js';
import type { StoreClient } from '../index.js';
import { pause } from './pause.test-support.js';
import type { Trial } from './trial.test-support.js';

const KEYS = ['a', 'b', 'c', 'd'];
const PAUSE_MS = 200;
const CHECK_STEPS = 5_000_000;

async function ask(store: StoreClient, input: KeyValueInput): Promise<KeyValueOutput> {
  const { key } = input;
  switch (input.kind) {
    case 'get':
      return (await store.get(key))?.text();
    case 'put':
      await store.put(key, input.value);
      return undefined;
    case 'delete':
      return store.delete(key);
    case 'compareAndSet': {
      const { expected, value } = input;
      const condition = expected === undefined ? { exists: false } : { value: expected };
      const transaction = { if: [{ key, ...condition }], do: [{ put: key, value }] };
      return (await store.transaction(transaction)).succeeded;
    }
  }
}

/** Operations on a few items are linearizable. */
export class ItemTrial implements Trial {
  readonly #history: HistoryRecorder<KeyValueInput, KeyValueOutput>;
  /** What was read last, by anybody, so that some comparisons succeed. */
  readonly #seen = new Map<string, string | undefined>();
  #clients = 0;
  #values = 0;

  /** `nowMs` is the same for all clients. */
  constructor(nowMs: () => number) {
    this.#history = new HistoryRecorder({ nowMs });
  }

  get count(): number {
    return this.#history.history.filter(({ outcome }) => outcome === 'ok').length;
  }

  async play(store: StoreClient, isOver: () => boolean): Promise<void> {
    const client = `client ${this.#clients++}`;
    while (!isOver()) {
      await this.#call(client, store, this.#draw(store));
      await pause(store.runtime, PAUSE_MS);
    }
  }

  async judge(store: StoreClient): Promise<void> {
    for (const key of KEYS) await this.#call('judge', store, { kind: 'get', key });
    const verdict = checkLinearizability(keyValueModel, this.#history.history, {
      maxSteps: CHECK_STEPS,
      clock: { nowMs: () => 0 },
    });
    assert.equal(verdict.result, 'linearizable', describeVerdict(keyValueModel, verdict));
  }

  async #call(client: string, store: StoreClient, input: KeyValueInput): Promise<void> {
    const call = this.#history.invoke(client, input);
    const output = await ask(store, input);
    call.ok(output);
    if (typeof output !== 'boolean' && input.kind === 'get') this.#seen.set(input.key, output);
  }

  #draw({ runtime: { random } }: StoreClient): KeyValueInput {
    const below = (limit: number) => random.nextUint32() % limit;
    const key = KEYS[below(KEYS.length)] ?? 'a';
    const value = String(this.#values++);
    const expected = this.#seen.get(key);
    const choices: readonly KeyValueInput[] = [
      { kind: 'get', key },
      { kind: 'get', key },
      { kind: 'put', key, value },
      { kind: 'delete', key },
      { kind: 'compareAndSet', key, expected, value },
    ];
    return choices[below(choices.length)] ?? { kind: 'get', key };
  }
}
