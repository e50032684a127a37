import { Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { InvalidArgumentError } from '../../common/errors.js';
import { AlreadyClosedException } from '../../protocol/exceptions.js';
import type { ClientId, RaftPeerId } from '../../protocol/ids.js';
import type { CommitInfo, RaftClientReply } from '../../protocol/requests.js';
import type { RoutingTable } from '../../protocol/routing-table.js';
import { createDeferred, type Deferred } from '../../runtime/deferred.js';
import { warnAboutOptions } from '../../runtime/option-warnings.js';
import type { Upload } from './upload.js';

const PACKET_BYTES = 1024 * 1024;

export interface DataStreamOptions {
  /** The way of the data. Default: from the primary to all other voters. */
  readonly routingTable?: RoutingTable;
  /** The server that the client sends to. Default: that of the routing table, or the leader. */
  readonly primary?: RaftPeerId;
  /** Whether the servers fsync the data before they close the stream. Default: true. */
  readonly sync?: boolean;
  /**
   * Whether the end of the stream commits it through the leader. Without that the application must
   * commit it by a write of its own. Default: true, unless `raft.datastream.skip.send-forward`.
   */
  readonly commit?: boolean;
  /** Written chunks are joined or split into packets of at most this size. Default: 1 MiB. */
  readonly packetBytes?: number;
  /**
   * Sends data before the header is acknowledged, which saves a round trip. Only Kontiki's servers
   * accept that.
   *
   * @internal
   */
  readonly sendsAhead?: boolean;
  /** Destroys the stream with an AbortError. Once it is being committed, it may still be. */
  readonly signal?: AbortSignal;
}

export interface PacketOptions {
  /** The servers fsync everything up to this packet before they reply. */
  readonly sync?: boolean;
  /** It is the last packet: saves the empty one that would close the stream. */
  readonly close?: boolean;
}

/** All servers of the route have written a packet. */
export interface PacketReply {
  readonly bytesWritten: number;
  /** The commit indices that the primary knows. */
  readonly commitInfos: readonly CommitInfo[];
}

/** @internal */
export interface ExplicitPacket extends PacketOptions {
  readonly reply: Deferred<PacketReply>;
}

type Callback = (error?: Error | null) => void;

/**
 * The writable end of a data stream. `end` closes and commits it, `destroy` aborts it and has the
 * servers delete what they have. A chunk must not be changed before the callback of its `write`.
 */
export class DataStreamOutput extends Writable {
  /** With `streamId`, the `clientId` and `callId` that state machines know the stream by. */
  readonly clientId: ClientId;
  readonly streamId: number;
  readonly #packetBytes: number;
  readonly #open: (onFailure: (error: Error) => void) => Promise<Upload>;
  /** Chunks of `writePacket` that wait in the buffer of the Writable. */
  readonly #explicit = new Map<Uint8Array, ExplicitPacket>();
  #upload: Upload | undefined;
  #reply: RaftClientReply | undefined;

  /** @internal */
  constructor(
    ids: { readonly clientId: ClientId; readonly streamId: number },
    { packetBytes = PACKET_BYTES, signal }: DataStreamOptions,
    open: (onFailure: (error: Error) => void) => Promise<Upload>,
  ) {
    if (!Number.isSafeInteger(packetBytes) || packetBytes < 1) {
      throw new InvalidArgumentError(`packetBytes must be a positive integer, not ${packetBytes}`);
    }
    super({ highWaterMark: Math.max(packetBytes, PACKET_BYTES), signal });
    this.clientId = ids.clientId;
    this.streamId = ids.streamId;
    this.#packetBytes = packetBytes;
    this.#open = open;
  }

  /** The leader's reply with the state machine's result, once the stream has finished. */
  get reply(): RaftClientReply | undefined {
    return this.#reply;
  }

  /** Bytes that all servers of the route have written. */
  get bytesAcknowledged(): number {
    return this.#upload?.bytesAcknowledged ?? 0;
  }

  /**
   * Sends exactly one packet, after all that was written before, and resolves with its reply.
   * `data` must not be changed until then. This ignores back-pressure: bound the calls that are
   * pending.
   */
  writePacket(data: Uint8Array, options: PacketOptions = {}): Promise<PacketReply> {
    warnAboutOptions('writePacket', options, { sync: 'boolean', close: 'boolean' });
    if (!(data instanceof Uint8Array)) {
      return Promise.reject(new InvalidArgumentError('a packet must be a Uint8Array'));
    }
    if (!this.writable) return Promise.reject(this.#endError(this.errored));
    // A view of its own, by which `_writev` recognizes it.
    const chunk = Buffer.from(data.buffer, data.byteOffset, data.length);
    const reply = createDeferred<PacketReply>();
    this.#explicit.set(chunk, { ...options, reply });
    // Failures arrive through the promise.
    if (this.listenerCount('error') === 0) this.once('error', () => undefined);
    if (options.close === true) this.end(chunk);
    else this.write(chunk);
    return reply.promise;
  }

  /** Ends the stream, and resolves with `reply` when it has finished. */
  async close(): Promise<RaftClientReply | undefined> {
    if (this.writable) this.end();
    await finished(this);
    return this.#reply;
  }

  /** @internal */
  override _construct(callback: Callback): void {
    this.#open((error) => this.destroy(error)).then((upload) => {
      this.#upload = upload;
      callback();
    }, callback);
  }

  /** Joins and splits the chunks into packets, without copying. @internal */
  override _writev(chunks: { chunk: Uint8Array }[], callback: Callback): void {
    const upload = this.#upload as Upload;
    const packetBytes = Math.min(this.#packetBytes, upload.packetBytesMax);
    let unwritten = 1;
    const onWritten = (): void => {
      if (--unwritten === 0) callback();
    };
    let parts: Uint8Array[] = [];
    let length = 0;
    const send = (explicit?: ExplicitPacket): void => {
      unwritten++;
      upload.send(parts, length, explicit, onWritten);
      parts = [];
      length = 0;
    };
    for (const { chunk } of chunks) {
      const explicit = this.#explicit.get(chunk);
      if (explicit !== undefined) {
        if (length > 0) send();
        this.#explicit.delete(chunk);
        parts = [chunk];
        length = chunk.length;
        send(explicit);
        continue;
      }
      for (let start = 0; start < chunk.length; ) {
        const part = chunk.subarray(start, start + packetBytes - length);
        parts.push(part);
        start += part.length;
        length += part.length;
        if (length === packetBytes) send();
      }
    }
    if (length > 0) send();
    onWritten();
  }

  /** @internal */
  override _final(callback: Callback): void {
    (this.#upload as Upload).finish().then((reply) => {
      this.#reply = reply;
      callback();
    }, callback);
  }

  /** @internal */
  override _destroy(error: Error | null, callback: Callback): void {
    if (!this.writableFinished) {
      const reason = this.#endError(error);
      this.#upload?.abort(reason);
      for (const { reply } of this.#explicit.values()) reply.reject(reason);
    }
    callback(error);
  }

  #endError(error: Error | null): Error {
    return error ?? new AlreadyClosedException(`data stream ${this.streamId} is closed`);
  }
}
