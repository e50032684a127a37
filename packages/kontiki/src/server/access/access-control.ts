import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { ConfigurationError } from '../../config/errors.js';
import { GroupMismatchException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { statusOfError } from '../../rpc/ratis/server/status.js';
import {
  type PeerIdentity,
  type RpcStatus,
  type ServerStream,
  type ServiceDefinition,
  StatusCode,
  type StreamHandler,
  type StreamListener,
  type UnaryHandler,
} from '../../rpc/transport.js';
import { logRejection } from '../apply/state-machine-events.js';
import { type Services, type TlsSlots, tlsOfService } from '../listeners.js';
import type { AccessRole, AccessRules } from '../shared/access-rules.js';
import type { ServerConfig } from '../shared/server-config.js';

/**
 * Decides of each call and stream whether its caller may have the role; what it throws refuses,
 * too. It can only refuse: it is asked about those whom the keys `kontiki.access.*` let in, or what
 * holds when they are not set.
 */
export type Authorize = (role: AccessRole, caller: PeerIdentity) => boolean;

/** The key of each role, and the service that it calls. */
const ROLES = {
  peer: { key: 'kontiki.access.peers', service: 'server' },
  client: { key: 'kontiki.access.clients', service: 'client' },
  administrator: { key: 'kontiki.access.administrators', service: 'admin' },
} as const satisfies Record<AccessRole, { key: string; service: keyof Services }>;

const ALL_ROLES = Object.keys(ROLES) as readonly AccessRole[];

/** The roles whose callers have to show a certificate. */
export function certifiedRoles(config: ServerConfig, tls: TlsSlots): ReadonlySet<AccessRole> {
  const isCertified = (role: AccessRole) =>
    tlsOfService(config, tls, ROLES[role].service)?.mutual === true;
  return new Set(ALL_ROLES.filter(isCertified));
}

/**
 * Throws ConfigurationError when names are asked for where nobody has to show any: everybody would
 * be refused.
 */
export function checkAccess(rules: AccessRules, certified: ReadonlySet<AccessRole>): void {
  for (const role of ALL_ROLES) {
    if (certified.has(role) || (rules[role]?.isAny ?? true)) continue;
    const { key } = ROLES[role];
    throw new ConfigurationError(key, `${key} needs mutual TLS: only certificates tell who calls`);
  }
}

/** Of a stream that was refused. */
const DEAF: StreamListener = {
  onMessage: () => undefined,
  onEnd: () => undefined,
};

export interface AccessOptions {
  readonly serverId: RaftPeerId;
  readonly config: { readonly access: AccessRules };
  readonly certified: ReadonlySet<AccessRole>;
  readonly authorize: Authorize | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** Looks again at who sends on a stream when the rules have changed since. */
class GuardedListener implements StreamListener {
  readonly #stream: ServerStream;
  readonly #config: AccessOptions['config'];
  readonly #refusal: () => RpcStatus | undefined;
  #listener: StreamListener;
  #rules: AccessRules;

  constructor(
    stream: ServerStream,
    listener: StreamListener,
    config: AccessOptions['config'],
    refusal: () => RpcStatus | undefined,
  ) {
    this.#stream = stream;
    this.#listener = listener;
    this.#config = config;
    this.#refusal = refusal;
    this.#rules = config.access;
  }

  onMessage(message: Uint8Array): void {
    if (this.#rules !== this.#config.access) this.#lookAgain();
    this.#listener.onMessage(message);
  }

  onHalfClose(): void {
    this.#listener.onHalfClose?.();
  }

  onEnd(status: RpcStatus): void {
    this.#listener.onEnd(status);
  }

  onDrain(): void {
    this.#listener.onDrain?.();
  }

  #lookAgain(): void {
    this.#rules = this.#config.access;
    const refusal = this.#refusal();
    if (refusal === undefined) return;
    this.#listener.onEnd(refusal);
    this.#listener = DEAF;
    this.#stream.end(refusal);
  }
}

/** Keeps callers from services that are not for them, by their certificates. */
export class AccessControl {
  readonly #options: AccessOptions;
  readonly #warnings: SparseWarnings;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#warnings = new SparseWarnings(options.logger, options.clock);
  }

  /** The service, for those only who may have the role. */
  guard(role: AccessRole, service: ServiceDefinition): ServiceDefinition {
    const streams: Record<string, StreamHandler> = {};
    for (const [path, handler] of Object.entries(service.streams ?? {})) {
      streams[path] = (stream) => {
        const refusal = this.#refusalOf(role, stream.peer);
        if (refusal === undefined) {
          const check = () => this.#refusalOf(role, stream.peer);
          return new GuardedListener(stream, handler(stream), this.#options.config, check);
        }
        stream.end(refusal);
        return DEAF;
      };
    }
    const unary: Record<string, UnaryHandler> = {};
    for (const [path, handler] of Object.entries(service.unary ?? {})) {
      unary[path] = (call) => {
        const refusal = this.#refusalOf(role, call.peer);
        if (refusal === undefined) handler(call);
        else call.fail(refusal);
      };
    }
    return { streams, unary };
  }

  #refusalOf(role: AccessRole, caller: PeerIdentity): RpcStatus | undefined {
    const reason = this.#reasonAgainst(role, caller);
    if (reason === undefined) return undefined;
    const { remoteAddress, certificateNames } = caller;
    const name = certificateNames[0] ?? 'a caller without certificate';
    const host = remoteAddress.replace(/:\d+$/, '');
    this.#warnings.warn(`refused ${name} at ${host} as ${role}: ${reason}`);
    // Ratis has no exception for it. This one a Java client takes for final: it does not try again.
    const denied = new GroupMismatchException(
      `${this.#options.serverId}: ${name} may not act as ${role}: ${reason}`,
    );
    return { ...statusOfError(denied), code: StatusCode.PERMISSION_DENIED };
  }

  #reasonAgainst(role: AccessRole, caller: PeerIdentity): string | undefined {
    const { config, certified, authorize } = this.#options;
    const { key } = ROLES[role];
    const patterns = config.access[role];
    if (patterns === undefined) {
      if (certified.has(role) && !caller.hasServerCertificate) {
        return `its certificate is for clients only; have ${key} name it, or use one for servers`;
      }
    } else if (!patterns.matches(caller.certificateNames)) return `${key} does not name it`;
    try {
      const answer: unknown = authorize === undefined || authorize(role, caller);
      logRejection(answer, 'authorize, which has to answer at once,', this.#options.logger);
      return answer === true ? undefined : 'the program does not allow it';
    } catch (error) {
      this.#options.logger.log('error', `authorize failed: ${messageOf(error)}`, {
        error: toError(error),
      });
      return 'the program could not decide';
    }
  }
}
