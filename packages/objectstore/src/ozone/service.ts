/** Serves the requests of Ozone's clients, whichever transport brought them. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  counter,
  defineMetrics,
  gauge,
  type Logger,
  type MetricRegistry,
  type Runtime,
} from 'kontiki';
import { type Audit, hostOfPeer, outcomeOf } from '../model/audit.js';
import { isStoreError, messageOf, toErrorRecord } from '../model/errors.js';
import {
  type OMRequest,
  OMRequestSchema,
  OMResponseSchema,
  Status,
  Type,
  TypeSchema,
} from '../proto/gen/om_pb.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { onBehalfOf, type Requester } from '../rpc/control/requester.js';
import type { ServiceClient } from '../rpc/control/service.js';
import { STEPS, subjectOf } from './audit.js';
import { aclCommands } from './commands/acls.js';
import { administrationCommands } from './commands/administration.js';
import type { Commands, Reply } from './commands/command.js';
import { conditionsOf } from './commands/conditions.js';
import { fileCommands } from './commands/files.js';
import { keyCommands } from './commands/keys.js';
import { multipartCommands } from './commands/multipart.js';
import { keyArgsIn, normalizePaths } from './commands/paths.js';
import { snapshotCommands } from './commands/snapshots.js';
import { bucketCommands, volumeCommands } from './commands/volumes-and-buckets.js';
import { writeCommands } from './commands/writes.js';
import { Placement } from './placement.js';
import { leaseStatusOf, nameOf, statusOf, unsupported } from './refusals.js';
import type { OzoneSettings } from './settings.js';
import type { StoppedNodes } from './stopped-nodes.js';

export const OZONE_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'ozone',
  description: "The front end for Ozone's clients",
  metrics: {
    '<command>_<status>_requests': counter('Requests answered, by command and status', {
      exportAs: 'requests',
    }),
    activeRequests: gauge('Requests being served'),
  },
});

export const COMMANDS: Commands = {
  ...volumeCommands,
  ...bucketCommands,
  ...writeCommands,
  ...keyCommands,
  ...fileCommands,
  ...multipartCommands,
  ...administrationCommands,
  ...aclCommands,
  ...snapshotCommands,
};

/** The client tries the next node. */
const NOT_LEADER = 'org.apache.hadoop.ozone.om.exceptions.OMNotLeaderException';
/** The client tries again after a pause. */
const NOT_READY = 'org.apache.hadoop.ozone.om.exceptions.OMLeaderNotReadyException';
/** For a client that names no user, as over gRPC. */
const ANONYMOUS = 'ozone';

export interface Caller {
  readonly requester: Requester;
  readonly user?: string | undefined;
  readonly address?: string | undefined;
  /** The same for each repetition of a call. At most 48 ASCII characters. */
  readonly callId?: string | undefined;
}

/** A Java exception, by the name of its class. */
export interface RemoteException {
  readonly className: string;
  readonly message: string;
}

/** An encoded OMResponse, or an exception for the transport to send. Never rejects. */
export type Submit = (request: Uint8Array, caller: Caller) => Promise<Uint8Array | RemoteException>;

export interface ServiceDependencies {
  readonly om: OmClient;
  readonly scm: ScmClient;
  readonly stoppedNodes: StoppedNodes;
  readonly host: string;
  readonly settings: OzoneSettings;
  readonly audit?: Audit | undefined;
  readonly registry: MetricRegistry;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** Limits the time of each call. With `idPrefix`, it also numbers the calls. */
function limited<Api>(
  client: ServiceClient<Api>,
  timeoutMs: number,
  idPrefix?: string,
): ServiceClient<Api> {
  let count = 0;
  return {
    call: (method, args) =>
      client.call(method, args, { timeoutMs, requestId: idPrefix && `${idPrefix}.${count++}` }),
  };
}

export class OzoneService {
  readonly #deps: ServiceDependencies;
  readonly #placement: Placement;
  #calls = 0;
  #bytes = 0;

  constructor(deps: ServiceDependencies) {
    const { scm, settings, runtime, logger, registry } = deps;
    this.#deps = deps;
    this.#placement = new Placement({
      scm: limited(scm, settings.leaderTimeoutMs),
      runtime,
      logger,
    });
    registry.gauge('activeRequests', () => this.#calls);
  }

  readonly submit: Submit = async (bytes, caller) => {
    const { maxCalls, maxBufferedBytes } = this.#deps.settings;
    if (this.#calls >= maxCalls || this.#bytes + bytes.length > maxBufferedBytes) {
      return { className: NOT_READY, message: 'this node is busy: try again' };
    }
    let request: OMRequest;
    try {
      request = fromBinary(OMRequestSchema, bytes, { readUnknownFields: false });
    } catch (error) {
      const message = `this is not an OMRequest (${messageOf(error)}): use Ozone's client`;
      return this.#encode(Type.UnknownCommand, { status: Status.INVALID_REQUEST, message });
    }
    this.#calls++;
    this.#bytes += bytes.length;
    try {
      return await this.#serve(request, caller);
    } finally {
      this.#calls--;
      this.#bytes -= bytes.length;
    }
  };

  async #serve(request: OMRequest, caller: Caller): Promise<Uint8Array | RemoteException> {
    const { settings, host, logger } = this.#deps;
    const om = onBehalfOf(caller.requester, this.#deps.om);
    const { cmdType } = request;
    const name = commandName(cmdType);
    const command = COMMANDS[name];
    const record = this.#recorder(request, caller);
    try {
      if (command === undefined) {
        throw unsupported(`the command ${name}`, 'its manual lists the commands that it serves');
      }
      const keyArgs = keyArgsIn(request);
      if (keyArgs && !command.isConditional && conditionsOf(keyArgs)) {
        throw unsupported(`${name} with an expected ETag or generation`, 'send it without');
      }
      await normalizePaths(request, limited(om, settings.leaderTimeoutMs));
      const reply = await command.run(request, {
        om: limited(om, settings.leaderTimeoutMs, caller.callId && `${caller.callId}.${cmdType}`),
        placement: this.#placement,
        stoppedNodes: this.#deps.stoppedNodes,
        settings,
        user: caller.user || ANONYMOUS,
        host,
      });
      record?.(reply);
      return this.#encode(cmdType, reply);
    } catch (error) {
      record?.(undefined, error);
      if (isStoreError(error, 'Unavailable', 'Closed')) {
        this.#count(cmdType, 'NOT_LEADER');
        return { className: NOT_LEADER, message: error.message };
      }
      if (!isStoreError(error))
        logger.log('error', `${name} failed: ${messageOf(error)}`, { error });
      const { reason, message } = toErrorRecord(error);
      const status = leaseStatusOf(error) ?? statusOf(reason, command?.statuses);
      return this.#encode(cmdType, { status, message });
    }
  }

  /** Undefined if the request gets no audit record. */
  #recorder(request: OMRequest, { user, address, callId }: Caller) {
    const { audit, runtime } = this.#deps;
    const name = commandName(request.cmdType);
    if (audit === undefined || STEPS.has(name)) return undefined;
    const startMs = runtime.clock.nowMs();
    return (reply: Reply | undefined, failure?: unknown): void => {
      const { status = Status.OK } = reply ?? {};
      audit({
        ...subjectOf(request, reply),
        ...(status === Status.OK
          ? outcomeOf(failure)
          : { statusCode: 400, error: nameOf(Status, status) }),
        via: 'ozone',
        name,
        user: user || ANONYMOUS,
        remotehost: hostOfPeer(address),
        requestID: callId,
        durationMs: runtime.clock.nowMs() - startMs,
      });
    };
  }

  #encode(cmdType: Type, reply: Reply): Uint8Array {
    const { status = Status.OK } = reply;
    const response = { ...reply, cmdType, status, success: status === Status.OK };
    const bytes = toBinary(OMResponseSchema, create(OMResponseSchema, response));
    this.#count(cmdType, nameOf(Status, status));
    return bytes;
  }

  #count(cmdType: Type, status: string): void {
    const labels = { command: commandName(cmdType), status };
    this.#deps.registry.counter('<command>_<status>_requests', labels).increment();
  }
}

function commandName(cmdType: Type): keyof typeof Type {
  return (TypeSchema.value[cmdType]?.name ?? 'UnknownCommand') as keyof typeof Type;
}
