import { ResourceUnavailableException, StreamException } from '../../protocol/exceptions.js';
import type { CallId, ClientId } from '../../protocol/ids.js';
import { type RaftClientRequest, ReplicationLevel } from '../../protocol/requests.js';

/** What a part costs beside its bytes, so that empty ones are bounded, too. */
const PART_OVERHEAD_BYTES = 128;
/** Streams that are remembered after a message, so that the next one can go on with its ids. */
const ENDED_MAX = 10_000;

export interface MessageStreamLimits {
  /** Bounds what all unfinished streams hold, bytes. */
  readonly byteLimit: number;
  /** A stream that got no part for so long may be dropped when room is needed, milliseconds. */
  readonly idleMs: number;
}

/** Names a part. */
type PartIds = Pick<RaftClientRequest, 'type' | 'clientId' | 'callId'>;

/** How far a message has come. */
interface Progress {
  nextId: number;
  /** Of the last part: later parts have higher ones. */
  callId: CallId;
  bytes: number;
}

interface Parts extends Progress {
  touchedMs: number;
  readonly parts: Uint8Array[];
}

/** The end of the last message of a stream. */
interface Ended {
  /** What the next message begins with. */
  readonly nextId: number;
  readonly callId: CallId;
  /** What was here of it when its last part came; undefined when that had been written before. */
  readonly before: (Progress & { readonly messageBytes: number }) | undefined;
}

/**
 * A client's large write that comes in parts (spec: consensus 7.6). Lost with the office.
 *
 * A message begins with id 0, or with the id after the end of the last one of its stream, as those
 * of Java clients do. Any other part belongs to a message whose beginning is gone, with an office
 * or a process: it must not become a message of its own.
 */
export class MessageStreams {
  readonly #streams = new Map<string, Parts>();
  readonly #limits: MessageStreamLimits;
  readonly #nowMs: () => number;
  /** By stream, those whose messages ended last. */
  readonly #ended = new Map<string, Ended>();
  #bytes = 0;

  /** The limits are read for each part: they may change. */
  constructor(limits: MessageStreamLimits, nowMs: () => number) {
    this.#limits = limits;
    this.#nowMs = nowMs;
  }

  /**
   * Takes a part. Returns the whole write after the last one, else undefined. One that comes again,
   * because its answer was lost, changes nothing. Throws StreamException when the part is not the
   * next one, and ResourceUnavailableException above the limit.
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

  /** The message of this last part is written: what is here of it is needed no longer. */
  written({ type, clientId, callId }: PartIds): void {
    if (type.kind !== 'messageStream') return;
    const key = keyOf(clientId, type.streamId);
    // It may come once more when the next message has begun, or while it is written.
    const stream = this.#streams.get(key);
    const ended = this.#ended.get(key);
    if (stream !== undefined && callId < stream.callId) return;
    if (stream === undefined && ended !== undefined && callId <= ended.callId) return;
    this.#end(key, { type, callId }, undefined);
  }

  /**
   * The server could not take the write for the moment. The client sends the last part again, which
   * has to find the others: `message` is all of them and the last one.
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

  /** A client that died in the middle must not take the room of others for ever. */
  #dropIdle(): void {
    const beforeMs = this.#nowMs() - this.#limits.idleMs;
    for (const [key, stream] of this.#streams) {
      if (stream.touchedMs > beforeMs) continue;
      this.#drop(key);
    }
  }

  /** The office is lost, and with it what is not complete. */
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

/** The write that the last part of a message stands for. */
export function asWrite(last: RaftClientRequest): RaftClientRequest {
  return { ...last, type: { kind: 'write', replication: ReplicationLevel.MAJORITY } };
}
