import { messageOf } from '../../common/errors.js';
import type { Timer } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { clientRequestFromWire } from '../../proto/convert/index.js';
import { decodeClientRequest } from '../../proto/wire/index.js';
import {
  AlreadyClosedException,
  AlreadyExistsException,
  IllegalArgumentException,
  IllegalStateException,
  ResourceUnavailableException,
  ServerNotReadyException,
  TimeoutIOException,
} from '../../protocol/exceptions.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { isAbort, unwrapFetch } from '../../rpc/datastream/extensions.js';
import { streamFailure } from '../../rpc/datastream/failures.js';
import { streamKey } from '../../rpc/datastream/packet-codec.js';
import type { StreamChannels } from '../../rpc/datastream/stream-channels.js';
import type { Packet, PacketConnection, PacketListener } from '../../rpc/datastream/types.js';
import type { PeerIdentity } from '../../rpc/transport.js';
import { forbidTransfer } from '../../runtime/forbid-transfer.js';
import { IncomingStream } from './incoming-stream.js';
import { ReadSender } from './read-sender.js';
import { serveFetch, serveQuery, streamsOf } from './read-service.js';
import { idsWithoutStream, refuse } from './replies.js';
import { routeOf } from './routes.js';
import type { DataStreamResolver, StreamEnvironment, StreamGroup } from './types.js';

/** The request in a header packet, with the application's header and the routing table. */
const HEADER_BYTES_MAX = 1024 * 1024;

export type StreamRole = 'client' | 'peer';

export interface StreamServiceDependencies {
  readonly environment: StreamEnvironment;
  readonly channels: Pick<StreamChannels, 'channelTo'>;
  readonly streamsMax: number;
  readonly gracePeriodMs: number;
  readonly resolver: DataStreamResolver | undefined;
  /** Throws GroupMismatchException. */
  groupOf(groupId: RaftGroupId): StreamGroup;
  /** Throws AccessDeniedException. */
  checkAccess(role: StreamRole, caller: PeerIdentity): void;
  /** Another object whenever the access rules have changed. */
  accessRules(): object;
}

interface Sender {
  readonly connection: PacketConnection;
  readonly identity: PeerIdentity;
  /** Its streams that still take packets. */
  readonly open: Set<Registration>;
  readonly reads: Set<ReadSender>;
}

interface Registration {
  readonly stream: IncomingStream;
  readonly role: StreamRole;
  sender: Sender;
  /** The rules that the sender was last checked against. */
  rules: object;
  /** Runs while its connection is lost. */
  grace: Timer | undefined;
}

/** Serves the connections of the data stream port: finds or opens the stream of each packet. */
export class StreamService {
  readonly #dependencies: StreamServiceDependencies;
  readonly #warnings: SparseWarnings;
  /** Also closed streams, which their sender may still abort, until they are linked. */
  readonly #streams = new Map<string, Registration>();
  readonly #open = new Set<Registration>();
  readonly #reads = new Set<ReadSender>();
  #isClosed = false;

  constructor(dependencies: StreamServiceDependencies) {
    this.#dependencies = dependencies;
    const { logger, runtime } = dependencies.environment;
    this.#warnings = new SparseWarnings(logger, runtime.clock);
  }

  get openCount(): number {
    return this.#open.size + this.#reads.size;
  }

  accept(connection: PacketConnection, identity: PeerIdentity): PacketListener {
    const sender: Sender = { connection, identity, open: new Set(), reads: new Set() };
    return {
      onPacket: (packet) => this.#onPacket(sender, packet),
      onClose: (error) => this.#onClose(sender, error),
    };
  }

  /** Fails all open streams and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    const reason = new AlreadyClosedException('the server is closing');
    for (const { stream } of this.#open) stream.abort(reason);
    for (const read of this.#reads) read.stop(reason);
  }

  #onPacket(sender: Sender, packet: Packet): void {
    const { selfId, metrics } = this.#dependencies.environment;
    metrics.num_requests_channel_read.increment();
    const key = streamKey(packet.head);
    const known = this.#streams.get(key);
    try {
      if (!packet.head.isHeader) this.#onData(sender, packet, key, known);
      else if (isAbort(packet.data)) this.#onAbort(sender, packet, known);
      else if (known === undefined) this.#onHeader(sender, packet, key);
      else throw new AlreadyExistsException(`data stream ${key} exists`);
    } catch (error) {
      refuse(sender.connection, packet, idsWithoutStream(selfId), streamFailure(selfId, error));
    }
  }

  #onAbort(sender: Sender, packet: Packet, known: Registration | undefined): void {
    packet.release();
    if (known?.sender === sender) known.stream.abort(new AlreadyClosedException('it was aborted'));
  }

  #onData(sender: Sender, packet: Packet, key: string, known: Registration | undefined): void {
    if (known === undefined) {
      throw new IllegalStateException(`data stream ${key} is not open: it failed or has expired`);
    }
    if (known.sender !== sender) this.#move(known, sender);
    const rules = this.#dependencies.accessRules();
    if (known.rules !== rules) {
      known.rules = rules;
      try {
        this.#dependencies.checkAccess(known.role, sender.identity);
      } catch (error) {
        known.stream.fail(error);
      }
    }
    known.stream.receive(packet, sender.connection);
  }

  /** Ratis' client continues a stream on a new connection. */
  #move(known: Registration, sender: Sender): void {
    this.#dependencies.checkAccess(known.role, sender.identity);
    const namesOf = ({ identity }: Sender): string => JSON.stringify(identity.certificateNames);
    if (namesOf(known.sender) !== namesOf(sender)) {
      throw new IllegalStateException('the data stream was opened with another certificate');
    }
    known.grace?.cancel();
    if (known.sender.open.delete(known)) sender.open.add(known);
    known.sender = sender;
  }

  #onHeader(sender: Sender, packet: Packet, key: string): void {
    const { environment, groupOf, checkAccess, streamsMax, resolver } = this.#dependencies;
    if (packet.data.length > HEADER_BYTES_MAX) {
      throw new IllegalArgumentException(`a stream header exceeds ${HEADER_BYTES_MAX} bytes`);
    }
    // A copy, because the state machine may keep the request.
    const wire = decodeClientRequest(new Uint8Array(packet.data));
    const fetch = unwrapFetch(wire);
    const isFetch = fetch !== undefined;
    const request = clientRequestFromWire(fetch ?? wire);
    forbidTransfer(request.message);
    const isForwarded = request.serverId !== environment.selfId;
    const role = isFetch || isForwarded ? 'peer' : 'client';
    checkAccess(role, sender.identity);
    if (this.#isClosed) throw new ServerNotReadyException('the server is closing');
    if (this.openCount >= streamsMax) {
      throw new ResourceUnavailableException(
        `${streamsMax} data streams are open: retry later, or raise ` +
          'kontiki.datastream.server.streams.max',
      );
    }
    if (streamKey({ clientId: request.clientId.bytes, streamId: request.callId }) !== key) {
      throw new IllegalArgumentException('the ids of a header and of its request differ');
    }
    const group = (): StreamGroup => groupOf(request.groupId);
    const { kind } = request.type;
    if (kind === 'dataStream') this.#openWrite(sender, packet, request, role);
    else if (kind !== 'read') throw new IllegalArgumentException(`${kind} cannot open a stream`);
    else if (isForwarded) throw new IllegalArgumentException(`it is not ${request.serverId}`);
    else {
      this.#openRead(sender, packet, request, (read) =>
        isFetch
          ? serveFetch(read, request.message, group())
          : serveQuery(read, request, group, resolver),
      );
    }
    environment.metrics.num_requests_header.increment();
  }

  #openWrite(sender: Sender, packet: Packet, request: RaftClientRequest, role: StreamRole): void {
    const { environment, channels, accessRules } = this.#dependencies;
    const key = streamKey(packet.head);
    const group = this.#dependencies.groupOf(request.groupId);
    const streams = streamsOf(group);
    if (group.configuration === undefined) throw new ServerNotReadyException('it is starting');
    const { successors, depth } = routeOf(environment.selfId, request, group.configuration);
    const listener = {
      onFinished: (): void => {
        registration.grace?.cancel();
        registration.sender.open.delete(registration);
        this.#open.delete(registration);
      },
      onGone: (): void => {
        if (this.#streams.get(key) === registration) this.#streams.delete(key);
      },
      onFailure: (error: Error): void => this.#onFailure(key, error),
    };
    const stream = new IncomingStream(request, { environment, group, streams, listener });
    const rules = accessRules();
    const registration: Registration = { stream, role, sender, rules, grace: undefined };
    this.#streams.set(key, registration);
    this.#open.add(registration);
    sender.open.add(registration);
    // Streams share a connection only with those at the same depth of their routes. A server stops
    // reading a connection while its successors are slow, so the chains a→b→c, b→c→a and c→a→b
    // would otherwise wait for each other in a circle.
    const route = successors.map((one) => channels.channelTo(one.id, one.dataStreamAddress, depth));
    stream.start(request, packet, sender.connection, route);
  }

  #openRead(
    sender: Sender,
    packet: Packet,
    request: RaftClientRequest,
    serve: (read: ReadSender) => Promise<void>,
  ): void {
    const { environment } = this.#dependencies;
    const read = new ReadSender(sender.connection, packet.head, request, environment);
    packet.release();
    this.#reads.add(read);
    sender.reads.add(read);
    void Promise.resolve(read)
      .then(serve)
      .catch((error: unknown) => read.fail(error))
      .finally(() => {
        this.#reads.delete(read);
        sender.reads.delete(read);
      });
  }

  #onFailure(key: string, error: Error): void {
    const { metrics, logger } = this.#dependencies.environment;
    metrics.failed_streams.increment();
    const text = `data stream ${key} failed: ${error.message}`;
    if (error.cause instanceof AlreadyClosedException) logger.log('debug', text);
    else this.#warnings.warn(text, error.message.replace(/\d+/g, ''));
  }

  #onClose(sender: Sender, error: Error | undefined): void {
    const { environment, gracePeriodMs } = this.#dependencies;
    if (error !== undefined && !this.#isClosed) {
      const { remoteAddress } = sender.identity;
      const text = `closed the data stream connection from ${remoteAddress}: ${messageOf(error)}`;
      this.#warnings.warn(text, text.replace(/\d+/g, ''));
    }
    for (const read of sender.reads) read.stop(new AlreadyClosedException('the reader is gone'));
    for (const registration of sender.open) {
      const text = `its sender did not reconnect within ${gracePeriodMs} ms`;
      const expire = (): void => registration.stream.abort(new TimeoutIOException(text));
      registration.grace = environment.runtime.timers.schedule(gracePeriodMs, expire, true);
    }
  }
}
