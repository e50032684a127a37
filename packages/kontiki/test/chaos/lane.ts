import type { RaftClient } from '#src/client/index.js';
import type { SeededRandom } from '#src/common/seeded-random.js';
import type { RaftClientReply } from '#src/protocol/requests.js';
import type {
  HistoryRecorder,
  KeyValueInput,
  KeyValueOutput,
  ReadGuarantee,
} from '#src/testing/linearizability/index.js';
import { decodeReply, encodeJson } from './key-value-machine.js';

export interface LaneOptions {
  readonly name: string;
  readonly client: RaftClient;
  readonly serverIds: readonly string[];
  readonly recorder: HistoryRecorder<KeyValueInput, KeyValueOutput>;
  readonly random: SeededRandom;
  readonly keys: readonly string[];
  readonly paddingBytes: number;
  readonly isOver: () => boolean;
}

/** After this timeout a write counts as indeterminate, and a read as never made. */
const CALL_TIMEOUT_MS = 8_000;
const PAUSE_MAX_MS = 40;

/** Makes sequential calls: writes, and reads of every kind. */
export class Lane {
  readonly #options: LaneOptions;
  #written = 0;
  #lastIndex = 0;

  constructor(options: LaneOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { random, isOver } = this.#options;
    while (!isOver()) {
      if (random.fraction() < 0.5) await this.#write();
      else await this.#read();
      await new Promise((resolve) => setTimeout(resolve, random.between(0, PAUSE_MAX_MS)));
    }
  }

  #key(): string {
    return this.#options.random.pick(this.#options.keys) ?? '';
  }

  async #write(): Promise<void> {
    const { client, name, paddingBytes, random, recorder } = this.#options;
    const input = this.#writeInput();
    const call = recorder.invoke(name, input);
    const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
    try {
      const message = Buffer.concat([encodeJson(input), Buffer.alloc(paddingBytes, ' ')]);
      const reply = await (random.fraction() < 0.5
        ? client.async().send(message, { signal })
        : client.io().send(message, { signal }));
      this.#lastIndex = Math.max(this.#lastIndex, reply.logIndex);
      call.ok(decodeReply(reply.message), reply.logIndex);
    } catch {
      // Whatever the error, the write may still take effect.
      call.unknown();
    }
  }

  #writeInput(): KeyValueInput {
    const { name, random } = this.#options;
    const key = this.#key();
    const value = `${name}:${this.#written++}`;
    const chance = random.fraction();
    if (chance < 0.7) return { kind: 'put', key, value };
    if (chance < 0.8) return { kind: 'delete', key };
    return { kind: 'compareAndSet', key, expected: undefined, value };
  }

  async #read(): Promise<void> {
    const { name, recorder } = this.#options;
    const input: KeyValueInput = { kind: 'get', key: this.#key() };
    const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
    const { guarantee, send } = this.#chooseRead(encodeJson(input), signal);
    const call = recorder.invoke(name, input, guarantee);
    try {
      call.ok(decodeReply((await send()).message));
    } catch {
      call.failed();
    }
  }

  #chooseRead(
    message: Uint8Array,
    signal: AbortSignal,
  ): { readonly guarantee: ReadGuarantee; readonly send: () => Promise<RaftClientReply> } {
    const { client, random, serverIds } = this.#options;
    const io = client.io();
    const serverId = random.pick(serverIds) ?? '';
    const chance = random.fraction();
    if (chance < 0.35) {
      const send = () => io.sendReadOnly(message, { signal });
      return { guarantee: { kind: 'linearizable' }, send };
    }
    if (chance < 0.7) {
      const send = () => io.sendReadOnly(message, { signal, serverId });
      return { guarantee: { kind: 'linearizable' }, send };
    }
    if (chance < 0.8) {
      const send = () => io.sendReadAfterWrite(message, { signal });
      return { guarantee: { kind: 'readAfterWrite' }, send };
    }
    if (chance < 0.9) {
      const minIndex = this.#lastIndex;
      const send = () => io.sendStaleRead(message, minIndex, serverId, { signal });
      return { guarantee: { kind: 'stale', minIndex }, send };
    }
    const send = () => io.sendReadOnlyNonLinearizable(message, { signal });
    return { guarantee: { kind: 'nonLinearizable' }, send };
  }
}
