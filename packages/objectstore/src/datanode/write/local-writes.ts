import {
  ClientId,
  type RaftClientReply,
  type RaftClientRequest,
  type RaftGroupId,
  type RaftServer,
  ReplicationLevel,
  type RequestType,
} from 'kontiki';
import type { DatanodeRequest } from '../../proto/datanode-types.js';
import type { LocalStream, WriteTarget } from '../../rpc/datanode/write-target.js';
import type { Environment } from '../environment.js';
import type { ContainerSet } from '../storage/container-set.js';
import { type BlockSink, openBlockStream } from './block-stream.js';

const WRITE: RequestType = { kind: 'write', replication: ReplicationLevel.MAJORITY };

export type LocalRequest = RaftClientRequest & Pick<DatanodeRequest, 'dataCrc'>;

export interface LocalWritesDependencies {
  readonly environment: Environment;
  readonly containers: ContainerSet;
}

/**
 * The write ports for a client in the datanode's own process. Its requests are admitted by the same
 * rules, and become durable by the same steps, as those that come through a socket (spec: O-37a).
 */
export class LocalWrites implements WriteTarget {
  readonly #deps: LocalWritesDependencies;
  readonly #server: RaftServer;
  readonly #clientId: ClientId;
  #lastCallId = 0;

  constructor(dependencies: LocalWritesDependencies, server: RaftServer) {
    this.#deps = dependencies;
    this.#server = server;
    this.#clientId = ClientId.of(dependencies.environment.runtime.random.bytes(16));
  }

  get nodeId(): string {
    return this.#server.id;
  }

  /** A request from a socket never has this very object, even if its id has the same bytes. */
  hasSent(request: RaftClientRequest): request is LocalRequest {
    return request.clientId === this.#clientId;
  }

  async leaderOf(groupId: RaftGroupId): Promise<string | undefined> {
    return this.#server.findDivision(groupId)?.leaderId;
  }

  submit(
    groupId: RaftGroupId,
    message: Uint8Array,
    dataCrc?: number,
  ): Promise<RaftClientReply> | undefined {
    const division = this.#server.findDivision(groupId);
    if (division?.isLeaderReady !== true) return undefined;
    const request: LocalRequest = {
      clientId: this.#clientId,
      serverId: this.#server.id,
      groupId,
      callId: ++this.#lastCallId,
      toLeader: true,
      timeoutMs: 0,
      type: WRITE,
      message,
      repliedCallIds: [],
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
      // A writer repeats a request through its Raft client, which has other ids.
      isNeverRetried: true,
      dataCrc,
    };
    return division.submitClientRequest(request);
  }

  openStream(groupId: RaftGroupId, header: Uint8Array): Promise<LocalStream> | undefined {
    const { environment, containers } = this.#deps;
    if (environment.signal.aborted || this.#server.findDivision(groupId) === undefined) {
      return undefined;
    }
    const opening = openBlockStream(environment, containers, groupId.uuid, header);
    return opening.then((sink) => this.#streamOf(sink));
  }

  #streamOf(sink: Pick<BlockSink, 'writeUnchecked' | 'vouch' | 'cleanUp'>): LocalStream {
    const { runtime, signal, tasks } = this.#deps.environment;
    const cleanUp = (): void => {
      if (!signal.aborted) tasks.add('end a stream', sink.cleanUp());
    };
    return {
      async write(parts) {
        signal.throwIfAborted();
        await sink.writeUnchecked(parts);
      },
      abandon: cleanUp,
      close: (chunks) => {
        sink.vouch(chunks);
        const timeoutMs = this.#server.properties.get('kontiki.datastream.server.link.timeout');
        runtime.timers.schedule(timeoutMs, cleanUp, true);
      },
    };
  }
}
