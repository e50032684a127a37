/**
 * How a member that missed a stream copies it from another one. This extends Ratis' protocol: the
 * reply is that of a read-only stream, and the request carries the group's identity and the entry.
 */
import { assert, messageOf, toError } from '../../common/errors.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { clientRequestToWire } from '../../proto/convert/index.js';
import { requireClientId } from '../../proto/convert/peer.js';
import {
  encodeClientRequest,
  parseStoredEntry,
  stateMachineBodyOf,
} from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { wrapFetch } from '../../rpc/datastream/extensions.js';
import { readStream } from '../../rpc/datastream/read-stream.js';
import type { ChannelEnvironment } from '../../rpc/datastream/stream-channel.js';
import type { GroupStreams } from './group-streams.js';
import type { LocalStream } from './local-stream.js';
import { chunkFor } from './sink-writer.js';
import type { Limiter, StreamEnvironment, StreamGroup } from './types.js';

const PAUSE_MIN_MS = 20;
const PAUSE_MAX_MS = 1_000;

/** One byte for the length of the identity, the identity, and the entry as the log stores it. */
function encodeFetch(identity: string | undefined, entry: LogEntry): Uint8Array {
  const text = Buffer.from(identity ?? '');
  return Buffer.concat([Uint8Array.of(text.length), text, entry.stored]);
}

/** Throws MalformedMessageError. */
export function decodeFetch(message: Uint8Array): { identity: string; entry: LogEntry } {
  const end = 1 + (message[0] ?? 0);
  const identity = Buffer.from(message.subarray(1, end)).toString();
  return { identity, entry: parseStoredEntry(message.subarray(end)) };
}

export class StreamFetcher {
  readonly #environment: StreamEnvironment;
  readonly #channels: ChannelEnvironment;
  readonly #limit: Limiter;
  readonly #warnings: SparseWarnings;

  /** `limit` bounds the copies in flight. */
  constructor(environment: StreamEnvironment, channels: ChannelEnvironment, limit: Limiter) {
    this.#environment = environment;
    this.#channels = channels;
    this.#limit = limit;
    this.#warnings = new SparseWarnings(environment.logger, environment.runtime.clock);
  }

  /** Asks the other members in turn, the leader first, until one has it or `signal` aborts. */
  async fetch(group: StreamGroup, entry: LogEntry, signal: AbortSignal): Promise<LocalStream> {
    const streams = group.dataStreams;
    assert(streams !== undefined, 'a stream is fetched for a group that takes none');
    const request = this.#headerOf(group, entry);
    for (let pauseMs = PAUSE_MIN_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
      const failures: string[] = [];
      const message = encodeFetch(group.identity, entry);
      for (const peer of this.#sourcesOf(group, entry)) {
        try {
          return await this.#limit(() => this.#copy(streams, peer, request, message, signal));
        } catch (error) {
          signal.throwIfAborted();
          failures.push(messageOf(error));
        }
      }
      // The first attempts often come before the others have linked the entry themselves.
      if (pauseMs === PAUSE_MAX_MS) {
        const reasons = failures.join('; ') || 'no other member has a data stream address';
        const text = `${group.groupId}: the log waits for the data stream of entry ${entry.index}`;
        this.#warnings.warn(
          `${text}, until a member that has it is reachable: ${reasons}`,
          group.groupId.uuid,
        );
        group.dropUnflushed(entry);
      }
      await this.#pause(pauseMs, signal);
    }
  }

  #sourcesOf(group: StreamGroup, { index }: LogEntry): RaftPeer[] {
    const { leaderId } = group;
    return [...new Map(group.peersAround(index).map((peer) => [peer.id, peer])).values()]
      .filter(({ id, dataStreamAddress }) => id !== this.#environment.selfId && dataStreamAddress)
      .sort((a, b) => Number(b.id === leaderId) - Number(a.id === leaderId));
  }

  /** The request that the stream would have begun with. */
  #headerOf({ groupId }: StreamGroup, entry: LogEntry): RaftClientRequest {
    const body = stateMachineBodyOf(entry);
    assert(body !== undefined, 'a data stream entry has no body');
    return {
      clientId: requireClientId(body.clientId),
      serverId: this.#environment.selfId,
      groupId,
      callId: body.callId,
      toLeader: false,
      repliedCallIds: [],
      timeoutMs: 0,
      message: body.logData,
      type: { kind: 'dataStream' },
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
    };
  }

  async #copy(
    streams: GroupStreams,
    peer: RaftPeer,
    header: RaftClientRequest,
    message: Uint8Array,
    signal: AbortSignal,
  ): Promise<LocalStream> {
    signal.throwIfAborted();
    const wire = clientRequestToWire({ ...header, serverId: peer.id, message });
    const request = encodeClientRequest(wrapFetch(wire));
    const ids = { clientId: header.clientId.bytes, streamId: header.callId };
    const source = { serverId: peer.id, address: peer.dataStreamAddress, ids, request, signal };
    const local = streams.add(header, () => undefined);
    try {
      await local.open(() => streams.api.stream(header));
      let offset = 0;
      for await (const chunk of readStream(source, this.#channels)) {
        await local.call('write', (sink) => sink.write(chunkFor(sink, chunk), offset));
        offset += chunk.length;
      }
      await local.call('sync', (sink) => sink.sync());
      await local.call('close', (sink) => sink.close());
    } catch (error) {
      await streams.discard(local, toError(error));
      throw error;
    }
    streams.markClosed(local);
    this.#environment.metrics.fetched_streams.increment();
    return local;
  }

  #pause(delayMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#environment.runtime.timers.schedule(delayMs, end);
      signal.addEventListener('abort', end);
    });
  }
}
