import type { Runtime } from '../../common/runtime.js';
import type { RaftEngine } from '../../core/types.js';
import { allPeers } from '../../protocol/configuration.js';
import { type RaftException, ReadIndexException } from '../../protocol/exceptions.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import type { ReplyCheck } from '../../rpc/ratis/server/identity-check.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { PendingCall } from '../../rpc/transport.js';
import type { ReadIndexCallback } from './read-indices.js';

/** Reads for which one call after the other can speak. */
interface ReadBatch {
  readonly key: string;
  /** They arrived after the call was sent, or there is none. */
  waiting: Asking[];
  call: Call | undefined;
}

interface Asking {
  readonly request: RaftClientRequest;
  readonly callback: ReadIndexCallback;
}

interface Call {
  readonly leaderId: RaftPeerId;
  readonly reads: readonly Asking[];
  pending: PendingCall | undefined;
}

type Ask = (request: RaftClientRequest, callback: ReadIndexCallback) => void;

/** All reads but those that must show the own writes of their client. */
const PLAIN = '';

/** What `RemoteReadIndices` uses of its division. */
export interface RemoteReadIndicesDependencies {
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly memberId: string;
  readonly runtime: Runtime;
  readonly engine: Pick<RaftEngine, 'configuration' | 'leaderId'>;
  readonly identity: ReplyCheck;
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  submit(input: () => void): boolean;
  isRunning(): boolean;
}

/**
 * Read indices of the leader, for reads at another server. What the leader says to a request that
 * was sent after a read had arrived holds for that read, too (spec: consensus 7.4). So there is one
 * call at a time, and reads that arrive meanwhile share the next.
 */
export class RemoteReadIndices {
  readonly #deps: RemoteReadIndicesDependencies;
  readonly #askHere: Ask;
  readonly #batches = new Map<string, ReadBatch>();

  /** `askHere` gives what waits its index when this server itself comes to lead. */
  constructor(deps: RemoteReadIndicesDependencies, askHere: Ask) {
    this.#deps = deps;
    this.#askHere = askHere;
  }

  /** The callback is called in a turn of the engine, unless the division closes before. */
  ask(request: RaftClientRequest, callback: ReadIndexCallback): void {
    const key = keyOf(request);
    let readBatch = this.#batches.get(key);
    if (readBatch === undefined) {
      readBatch = { key, waiting: [], call: undefined };
      this.#batches.set(key, readBatch);
    }
    readBatch.waiting.push({ request, callback });
    if (readBatch.call === undefined && readBatch.waiting.length === 1) this.#askLater(readBatch);
  }

  /** Who leads now can answer what another one was asked. */
  leaderChanged(leaderId: RaftPeerId | undefined): void {
    if (leaderId === undefined) return;
    for (const readBatch of this.#batches.values()) {
      const { call } = readBatch;
      if (call === undefined || call.leaderId === leaderId) continue;
      readBatch.call = undefined;
      readBatch.waiting = [...call.reads, ...readBatch.waiting];
      call.pending?.cancel();
      this.#askLater(readBatch);
    }
  }

  /** The division closes: nobody is called back any more. */
  close(): void {
    for (const readBatch of this.#batches.values()) {
      const { call } = readBatch;
      readBatch.call = undefined;
      readBatch.waiting = [];
      call?.pending?.cancel();
    }
    this.#batches.clear();
  }

  /** At the end of this turn, when all reads that are there have been taken. */
  #askLater(readBatch: ReadBatch): void {
    this.#deps.runtime.timers.defer(() => {
      if (this.#batches.get(readBatch.key) === readBatch && readBatch.call === undefined)
        this.#ask(readBatch);
    });
  }

  #ask(readBatch: ReadBatch): void {
    const { engine, selfId, groupId, memberId } = this.#deps;
    const reads = readBatch.waiting;
    const [first] = reads;
    readBatch.waiting = [];
    if (first === undefined) {
      this.#batches.delete(readBatch.key);
      return;
    }
    const { leaderId } = engine;
    if (leaderId === selfId) {
      this.#batches.delete(readBatch.key);
      for (const { request, callback } of reads) this.#askHere(request, callback);
      return;
    }
    const leader = allPeers(engine.configuration).find((peer) => peer.id === leaderId);
    const stubs = leader === undefined ? undefined : this.#deps.stubsOf(leader);
    if (leaderId === undefined || stubs === undefined) {
      this.#batches.delete(readBatch.key);
      this.#tell(reads, undefined, new ReadIndexException(`${memberId}: the leader is unknown`));
      return;
    }
    const call: Call = { leaderId, reads, pending: undefined };
    readBatch.call = call;
    const route = { from: selfId, to: leaderId, groupId, identity: this.#deps.identity };
    call.pending = stubs.readIndex(route, first.request, (index, error) => {
      if (readBatch.call !== call) return;
      readBatch.call = undefined;
      this.#answered(call, index, error);
      this.#ask(readBatch);
    });
  }

  #answered(call: Call, index: number | undefined, error: Error | undefined): void {
    if (index !== undefined && this.#deps.isRunning()) {
      this.#tell(call.reads, index, undefined);
      return;
    }
    const text = `no read index from ${call.leaderId}: ${error?.message ?? 'refused'}`;
    const failure = new ReadIndexException(`${this.#deps.memberId}: ${text}`);
    this.#tell(call.reads, undefined, failure);
  }

  #tell(
    reads: readonly Asking[],
    index: number | undefined,
    error: RaftException | undefined,
  ): void {
    this.#deps.submit(() => {
      for (const { callback } of reads) callback(index, error);
    });
  }
}

/** What a client wrote is told only to a call in its name. */
function keyOf({ type, clientId }: RaftClientRequest): string {
  return type.kind === 'read' && type.readAfterWriteConsistent ? clientId.uuid : PLAIN;
}
