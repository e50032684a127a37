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

/** Reads that can share read index calls, one call at a time. */
interface ReadBatch {
  readonly key: string;
  /** Reads for the next call: they arrived after the current one, if any, was sent. */
  waiting: PendingRead[];
  call: Call | undefined;
}

interface PendingRead {
  readonly request: RaftClientRequest;
  readonly callback: ReadIndexCallback;
}

interface Call {
  readonly leaderId: RaftPeerId;
  readonly reads: readonly PendingRead[];
  pending: PendingCall | undefined;
}

type Ask = (request: RaftClientRequest, callback: ReadIndexCallback) => void;

/** The batch key of all reads except read-after-write ones. */
const PLAIN = '';

/** What `RemoteReadIndices` uses of its division. */
export interface RemoteReadIndicesDependencies {
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly memberId: string;
  readonly runtime: Runtime;
  readonly engine: Pick<RaftEngine, 'configuration' | 'currentTerm' | 'leaderId'>;
  readonly identity: ReplyCheck;
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  submit(input: () => void): boolean;
  isRunning(): boolean;
}

/**
 * Fetches read indices from the leader for follower reads. A read index is valid for every read
 * that arrived before its request was sent (spec: consensus 7.4). So one call is in flight at a
 * time, and reads that arrive meanwhile share the next.
 */
export class RemoteReadIndices {
  readonly #deps: RemoteReadIndicesDependencies;
  readonly #askHere: Ask;
  readonly #batches = new Map<string, ReadBatch>();

  /** `askHere` serves the waiting reads if this server becomes the leader. */
  constructor(deps: RemoteReadIndicesDependencies, askHere: Ask) {
    this.#deps = deps;
    this.#askHere = askHere;
  }

  /** The callback runs in a driver step, unless the division closes first. */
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

  /** Resends the calls in flight to the new leader. */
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

  /** Cancels all calls without calling back. */
  close(): void {
    for (const readBatch of this.#batches.values()) {
      const { call } = readBatch;
      readBatch.call = undefined;
      readBatch.waiting = [];
      call?.pending?.cancel();
    }
    this.#batches.clear();
  }

  /** Defers the call to the end of this tick, to batch all reads that have arrived. */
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
      this.#complete(
        reads,
        undefined,
        new ReadIndexException(`${memberId}: the leader is unknown`),
      );
      return;
    }
    const call: Call = { leaderId, reads, pending: undefined };
    readBatch.call = call;
    const route = { from: selfId, to: leaderId, groupId, identity: this.#deps.identity };
    call.pending = stubs.readIndex(route, first.request, engine.currentTerm, (index, error) => {
      if (readBatch.call !== call) return;
      readBatch.call = undefined;
      this.#onReply(call, index, error);
      this.#ask(readBatch);
    });
  }

  #onReply(call: Call, index: number | undefined, error: Error | undefined): void {
    if (index !== undefined && this.#deps.isRunning()) {
      this.#complete(call.reads, index, undefined);
      return;
    }
    const text = `no read index from ${call.leaderId}: ${error?.message ?? 'refused'}`;
    const failure = new ReadIndexException(`${this.#deps.memberId}: ${text}`);
    this.#complete(call.reads, undefined, failure);
  }

  #complete(
    reads: readonly PendingRead[],
    index: number | undefined,
    error: RaftException | undefined,
  ): void {
    this.#deps.submit(() => {
      for (const { callback } of reads) callback(index, error);
    });
  }
}

/** Read-after-write reads are batched per client: the index depends on that client's writes. */
function keyOf({ type, clientId }: RaftClientRequest): string {
  return type.kind === 'read' && type.readAfterWriteConsistent ? clientId.uuid : PLAIN;
}
