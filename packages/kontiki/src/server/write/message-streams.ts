import { ResourceUnavailableException, StreamException } from '../../protocol/exceptions.js';
import type { CallId, ClientId } from '../../protocol/ids.js';
import { type RaftClientRequest, ReplicationLevel } from '../../protocol/requests.js';

/** The accounted overhead per part, so that empty parts are bounded too. */
const PART_OVERHEAD_BYTES = 128;
/** How many streams are remembered after a message ends, so that the next can continue its ids. */
const ENDED_MAX = 10_000;

export interface MessageStreamLimits {
  /** The limit on the bytes held by all unfinished streams. */
  readonly byteLimit: number;
  /** A stream idle for this many milliseconds may be dropped when the byte limit is reached. */
  readonly idleMs: number;
}

/** Identifies a part. */
type PartIds = Pick<RaftClientRequest, 'type' | 'clientId' | 'callId'>;

/** The progress of a message. */
interface Progress {
  nextId: number;
  /** The call id of the latest part; later parts have higher ones. */
  callId: CallId;
  bytes: number;
}

interface Parts extends Progress {
  touchedMs: number;
  readonly parts: Uint8Array[];
}

/** The end of the last message of a stream. */
interface Ended {
  /** The id with which the next message starts. */
  readonly nextId: number;
  readonly callId: CallId;
  /** The progress before the last part arrived; undefined if the message was already written. */
  readonly before: (Progress & { readonly messageBytes: number }) | undefined;
}

/**
 * Assembles large client writes that are sent in parts (spec: consensus 7.6). Incomplete ones are
 * lost when the leader steps down.
 *
 * A message starts with id 0 or, as in Ratis clients, with the id after its stream's previous
 * message. Any other part belongs to a message whose beginning was lost in a leader change or a
 * restart, and must not become a message of its own.
 */
export class MessageStreams {
  readonly #streams = new Map<string, Parts>();
  readonly #limits: MessageStreamLimits;
  readonly #nowMs: () => number;
  /** The most recently ended messages, by stream. */
  readonly #ended = new Map<string, Ended>();
  #bytes = 0;

  /** The limits are read for each part, since they may change. */
  constructor(limits: MessageStreamLimits, nowMs: () => number) {
    this.#limits = limits;
    this.#nowMs = nowMs;
  }

  /**
   * Adds a part. Returns the complete write after the last part, else undefined. A part that is
   * retried after a lost reply is ignored. Throws StreamException if the part is out of order, and
   * ResourceUnavailableException above the limit.
   */
  add(request: RaftClientRequest): RaftClientRequest | undefined {
    const { type } = request;
    if (type.kind !== 'messageStream') throw new StreamException('not a message stream request');
    const key = keyOf(request.clientId, type.streamId);
    const known = this.#streams.get(key);
    const ended = this.#ended.get(key);
    const { callId } = request;
    const taken = known ?? ended;
    if (!type.endOfRequest && taken !== undefined && callId <= taken.callId) return undefined;
    const messageId = Number(type.messageId);
    const isBeginning = messageId === 0 || messageId === ended?.nextId;
    if (known === undefined && (type.endOfRequest || !isBeginning)) {
      const text = `is unknown: part ${messageId} comes without the beginning of its message`;
      throw new StreamException(`stream ${type.streamId} of ${request.clientId} ${text}`);
    }
    const stream = known ?? { touchedMs: 0, nextId: messageId, callId, parts: [], bytes: 0 };
    if (messageId !== stream.nextId) {
      throw new StreamException(
        `stream ${type.streamId} of ${request.clientId}: part ${messageId} is not ${stream.nextId}`,
      );
    }
    const bytes = request.message.length + PART_OVERHEAD_BYTES;
    if (stream.bytes + bytes > this.#limits.byteLimit) {
      this.#drop(key);
      const text = `the message has more than the ${this.#limits.byteLimit} bytes that are allowed`;
      throw new StreamException(`stream ${type.streamId} of ${request.clientId}: ${text}`);
    }
    stream.touchedMs = this.#nowMs();
    if (this.#bytes + bytes > this.#limits.byteLimit) this.#dropIdle();
    if (this.#bytes + bytes > this.#limits.byteLimit) {
      throw new ResourceUnavailableException('too many bytes in unfinished message streams');
    }
    if (type.endOfRequest) {
      const write = wholeWrite(request, [...stream.parts, request.message]);
      const messageBytes = write.message.length - request.message.length;
      const { nextId, bytes } = stream;
      this.#end(key, request, { nextId, callId: stream.callId, bytes, messageBytes });
      return write;
    }
    stream.nextId++;
    stream.callId = callId;
    stream.parts.push(request.message);
    stream.bytes += bytes;
    this.#bytes += bytes;
    this.#streams.set(key, stream);
    return undefined;
  }

  /** Discards the buffered parts of a message that has already been written. */
  written({ type, clientId, callId }: PartIds): void {
    if (type.kind !== 'messageStream') return;
    const key = keyOf(clientId, type.streamId);
    // The last part may be retried after the next message has begun, or while it is being written.
    const stream = this.#streams.get(key);
    const ended = this.#ended.get(key);
    if (stream !== undefined && callId < stream.callId) return;
    if (stream === undefined && ended !== undefined && callId <= ended.callId) return;
    this.#end(key, { type, callId }, undefined);
  }

  /**
   * Restores the earlier parts after the write was temporarily refused, since the client retries
   * only the last part. `message` is the complete message.
   */
  refused({ type, clientId, callId }: PartIds, message: Uint8Array): void {
    if (type.kind !== 'messageStream') return;
    const key = keyOf(clientId, type.streamId);
    const ended = this.#ended.get(key);
    if (ended?.before === undefined || ended.callId !== callId || this.#streams.has(key)) return;
    const { messageBytes, ...progress } = ended.before;
    const parts = [message.subarray(0, messageBytes)];
    this.#streams.set(key, { ...progress, parts, touchedMs: this.#nowMs() });
    this.#bytes += progress.bytes;
  }

  #end(key: string, { type, callId }: Omit<PartIds, 'clientId'>, before: Ended['before']): void {
    if (type.kind !== 'messageStream') return;
    this.#drop(key);
    this.#ended.delete(key);
    this.#ended.set(key, { nextId: Number(type.messageId) + 1, callId, before });
    const [oldest] = this.#ended.keys();
    if (this.#ended.size > ENDED_MAX && oldest !== undefined) this.#ended.delete(oldest);
  }

  #drop(key: string): void {
    this.#bytes -= this.#streams.get(key)?.bytes ?? 0;
    this.#streams.delete(key);
  }

  /** A client that died mid-message must not hold capacity forever. */
  #dropIdle(): void {
    const beforeMs = this.#nowMs() - this.#limits.idleMs;
    for (const [key, stream] of this.#streams) {
      if (stream.touchedMs > beforeMs) continue;
      this.#drop(key);
    }
  }

  /** Drops all incomplete messages when the leader steps down. */
  clear(): void {
    this.#streams.clear();
    this.#ended.clear();
    this.#bytes = 0;
  }
}

function keyOf({ uuid }: ClientId, streamId: CallId): string {
  return `${uuid}:${streamId}`;
}

function wholeWrite(last: RaftClientRequest, parts: readonly Uint8Array[]): RaftClientRequest {
  const message = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    message.set(part, at);
    at += part.length;
  }
  return asWrite({ ...last, message });
}

/** Converts the last part of a message into a write request. */
export function asWrite(last: RaftClientRequest): RaftClientRequest {
  return { ...last, type: { kind: 'write', replication: ReplicationLevel.MAJORITY } };
}
