import type {
  ClientStream,
  OutgoingMessage,
  PeerIdentity,
  RpcStatus,
  ServerStream,
} from '../../../rpc/transport.js';
import type { SimPipe } from './sim-pipe.js';
import type { SimStream } from './sim-stream.js';

/** The pipe operations shared by both ends of a stream. A class, because each call creates one. */
class End {
  readonly #writing: SimPipe;
  readonly #reading: SimPipe;

  constructor(writing: SimPipe, reading: SimPipe) {
    this.#writing = writing;
    this.#reading = reading;
  }

  get bufferedBytes(): number {
    return this.#writing.bufferedBytes;
  }

  pause(): void {
    this.#reading.pause();
  }

  resume(): void {
    this.#reading.resume();
  }
}

export class ClientEnd extends End implements ClientStream {
  readonly #stream: SimStream;

  constructor(stream: SimStream, writing: SimPipe, reading: SimPipe) {
    super(writing, reading);
    this.#stream = stream;
  }

  send(message: OutgoingMessage): boolean {
    return this.#stream.sendToServer(message);
  }

  halfClose(): void {
    this.#stream.halfClose();
  }

  cancel(): void {
    this.#stream.cancel();
  }
}

export class ServerEnd extends End implements ServerStream {
  readonly peer: PeerIdentity;
  readonly #stream: SimStream;

  constructor(stream: SimStream, peer: PeerIdentity, writing: SimPipe, reading: SimPipe) {
    super(writing, reading);
    this.peer = peer;
    this.#stream = stream;
  }

  send(message: OutgoingMessage): boolean {
    return this.#stream.sendToClient(message);
  }

  end(status: RpcStatus): void {
    this.#stream.end(status);
  }
}
