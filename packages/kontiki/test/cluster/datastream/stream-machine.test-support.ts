import type { RaftOptions } from '#src/config/registry.js';
import { stateMachineBodyOf } from '#src/proto/wire/index.js';
import type { LogEntry } from '#src/proto/wire/types.js';
import type { RaftClientRequest } from '#src/protocol/requests.js';
import { BaseStateMachine } from '#src/statemachine/base-state-machine.js';
import type { DataStreamSink, StateMachineStreamApi } from '#src/statemachine/stream-api.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { Gate } from '#src/testing/gate.js';
import { MiniCluster, type MiniClusterOptions } from '#src/testing/mini-cluster.js';

export const text = (bytes: Uint8Array | undefined): string => `${Buffer.from(bytes ?? [])}`;

/** Keeps a stream in memory, and reports each call to its machine. */
class MemorySink implements DataStreamSink {
  readonly name: string;
  readonly acceptsSharedMemory: boolean;
  readonly chunks: Buffer[] = [];
  readonly #machine: StreamMachine;

  constructor(name: string, machine: StreamMachine) {
    this.name = name;
    this.acceptsSharedMemory = name.startsWith('shared');
    this.#machine = machine;
  }

  async write(data: Uint8Array, offset: number): Promise<void> {
    await this.#machine.writes.pass();
    this.#machine.note(`write ${this.name} ${offset}+${data.length}`);
    if (data.buffer instanceof SharedArrayBuffer) this.#machine.inSharedMemory.add(this.name);
    this.chunks.push(Buffer.from(data));
  }

  sync(): void {
    this.#machine.note(`sync ${this.name}`);
  }

  close(): void {
    this.#machine.note(`close ${this.name}`);
  }

  cleanUp(): void {
    this.#machine.note(`cleanUp ${this.name}`);
  }
}

/** Stores each stream under the name in its header. */
export class StreamMachine extends BaseStateMachine {
  readonly calls: string[] = [];
  /** By the index of their entries. */
  readonly linked = new Map<number, Buffer>();
  readonly applied = new Map<string, Buffer | undefined>();
  /** The streams that got shared memory. A sink accepts that if its name begins with `shared`. */
  readonly inSharedMemory = new Set<string>();
  readonly writes = new Gate();
  readonly reads = new Gate();
  readonly starts = new Gate();
  /** Calls that begin with it throw. */
  failing: string | undefined;
  readonly #api: StateMachineStreamApi<MemorySink> = {
    stream: ({ message }) => {
      this.note(`stream ${text(message)}`);
      return new MemorySink(text(message), this);
    },
    link: (sink, entry) => {
      this.note(`link ${sink?.name}`);
      if (sink === undefined) throw new Error('missed it');
      this.linked.set(entry.index, Buffer.concat(sink.chunks));
    },
    unlink: (sink, entry) => {
      this.note(`unlink ${sink.name}`);
      this.linked.delete(entry.index);
    },
    read: (entry) => this.#read(entry),
    query: (request) => this.#query(request),
  };

  constructor({ servesFetches = true } = {}) {
    super();
    if (!servesFetches) Reflect.deleteProperty(this.#api, 'read');
  }

  override get streamApi(): StateMachineStreamApi {
    return this.#api;
  }

  note(call: string): void {
    this.calls.push(call);
    if (this.failing !== undefined && call.startsWith(this.failing)) throw new Error(`no ${call}`);
  }

  override startTransaction(context: TransactionContext): Promise<void> | undefined {
    if (context.dataStream instanceof MemorySink) this.note(`start ${context.dataStream.name}`);
    return this.starts.pass();
  }

  override applyTransaction({ logData, logEntry }: TransactionContext): Uint8Array {
    const data = this.linked.get(logEntry?.index ?? -1);
    this.applied.set(text(logData), data);
    return Buffer.from(`${data?.length} bytes`);
  }

  notifyLogFailed(): void {
    this.note('log failed');
  }

  override query(): Uint8Array {
    return new Uint8Array(0);
  }

  async *#read(entry: LogEntry): AsyncGenerator<Uint8Array> {
    await this.reads.pass();
    const data = this.linked.get(entry.index);
    if (data === undefined) throw new Error(`no ${text(stateMachineBodyOf(entry)?.logData)}`);
    yield data;
  }

  /** `endless` never ends; `broken` fails after one chunk. */
  async *#query({ message }: RaftClientRequest): AsyncGenerator<Uint8Array> {
    const name = text(message);
    try {
      await this.reads.pass();
      for (const chunk = new Uint8Array(1 << 20); name === 'endless'; yield chunk)
        this.note('chunk');
      yield this.applied.get(name) ?? Buffer.from('?');
      if (name === 'broken') throw new Error('bad sector');
    } finally {
      this.note(`end ${name}`);
    }
  }
}

export interface StreamCluster extends AsyncDisposable {
  readonly cluster: MiniCluster;
  /** The leader first. */
  readonly ids: readonly [string, string, string];
  machine(id: string): StreamMachine;
  /** Waits until the machines of the servers have seen the call. */
  called(call: string, ids?: readonly string[]): Promise<unknown>;
  metric(id: string, name: string): number;
}

export async function startStreamCluster(
  options: RaftOptions = {},
  more: Partial<MiniClusterOptions> = {},
): Promise<StreamCluster> {
  const cluster = await MiniCluster.start({
    stateMachine: () => new StreamMachine(),
    dataStreams: true,
    options: { ...LASTING_LEADER, ...options },
    ...more,
  });
  const leader = cluster.idOf(await cluster.waitForLeader());
  const ids = [leader, ...cluster.serverIds.filter((id) => id !== leader)] as [
    string,
    string,
    string,
  ];
  const machine = (id: string) => cluster.division(id).stateMachine as StreamMachine;
  return {
    ...{ cluster, ids, machine },
    called: (call, at = ids) =>
      eventually(
        () => `${call} at ${at}: ${at.map((id) => machine(id).calls).join(' | ')}`,
        () => at.every((id) => machine(id).calls.includes(call)),
      ),
    metric: (id, name) => {
      const samples = cluster
        .server(id)
        .metrics.list()
        .flatMap((one) => one.snapshot());
      const found = samples.find((sample) => sample.name === name);
      return found !== undefined && 'value' in found ? found.value : Number.NaN;
    },
    [Symbol.asyncDispose]: () => {
      for (const id of cluster.servers.keys()) {
        const { writes, reads, starts } = machine(id);
        for (const gate of [writes, reads, starts]) gate.open();
      }
      return cluster.close();
    },
  };
}
