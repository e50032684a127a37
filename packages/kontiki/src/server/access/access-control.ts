import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { ConfigurationError } from '../../config/errors.js';
import { AccessDeniedException, GroupMismatchException } from '../../protocol/exceptions.js';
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
import { dataStreamSlotOf, type Services, type TlsSlots, tlsOfService } from '../listeners.js';
import type { AccessRole, AccessRules } from '../shared/access-rules.js';
import type { ServerConfig } from '../shared/server-config.js';

/**
 * Decides for each call and stream whether the caller may act in the role; throwing also refuses.
 * It is consulted only for callers that the `kontiki.access.*` settings (or their defaults) admit,
 * so it can restrict access but never grant it.
 */
export type Authorize = (role: AccessRole, caller: PeerIdentity) => boolean;

/** The setting and the service of each role. */
const ROLES = {
  peer: { key: 'kontiki.access.peers', service: 'server' },
  client: { key: 'kontiki.access.clients', service: 'client' },
  administrator: { key: 'kontiki.access.administrators', service: 'admin' },
} as const satisfies Record<AccessRole, { key: string; service: keyof Services }>;

const ALL_ROLES = Object.keys(ROLES) as readonly AccessRole[];

/** Returns the roles whose callers must present a certificate. */
export function certifiedRoles(config: ServerConfig, tls: TlsSlots): ReadonlySet<AccessRole> {
  const isCertified = (role: AccessRole) =>
    tlsOfService(config, tls, ROLES[role].service)?.mutual === true;
  return new Set(ALL_ROLES.filter(isCertified));
}

/** As `certifiedRoles`, at the data stream port. No administrator calls there. */
export function certifiedStreamRoles(tls: TlsSlots): ReadonlySet<AccessRole> {
  return new Set(tls[dataStreamSlotOf(tls)]?.mutual === true ? ALL_ROLES : ['administrator']);
}

/**
 * Throws ConfigurationError if a role is restricted by name without mutual TLS, which would refuse
 * every caller.
 */
export function checkAccess(rules: AccessRules, certified: ReadonlySet<AccessRole>): void {
  for (const role of ALL_ROLES) {
    if (certified.has(role) || (rules[role]?.isAny ?? true)) continue;
    const { key } = ROLES[role];
    throw new ConfigurationError(
      key,
      `${key} needs mutual TLS: only certificates identify callers`,
    );
  }
}

/** The listener of a refused stream. */
const IGNORING_LISTENER: StreamListener = {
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

/** Rechecks a stream's caller on the next message after the rules change. */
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
    if (this.#rules !== this.#config.access) this.#recheck();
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

  onMoveRequested(): void {
    this.#listener.onMoveRequested?.();
  }

  #recheck(): void {
    this.#rules = this.#config.access;
    const refusal = this.#refusal();
    if (refusal === undefined) return;
    this.#listener.onEnd(refusal);
    this.#listener = IGNORING_LISTENER;
    this.#stream.end(refusal);
  }
}

/** Restricts access to services by the caller's certificate. */
export class AccessControl {
  readonly #options: AccessOptions;
  readonly #warnings: SparseWarnings;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#warnings = new SparseWarnings(options.logger, options.clock);
  }

  /** Wraps a service so that it admits only callers allowed to act in the role. */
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
        return IGNORING_LISTENER;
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

  /** For callers that make no RPC. Throws AccessDeniedException. */
  check(role: AccessRole, caller: PeerIdentity): void {
    const denial = this.#denialOf(role, caller);
    if (denial !== undefined) throw new AccessDeniedException(denial);
  }

  #refusalOf(role: AccessRole, caller: PeerIdentity): RpcStatus | undefined {
    const denial = this.#denialOf(role, caller);
    if (denial === undefined) return undefined;
    // Ratis has no access-denied exception. Its clients treat this one as final and do not retry.
    const denied = new GroupMismatchException(denial);
    return { ...statusOfError(denied), code: StatusCode.PERMISSION_DENIED };
  }

  #denialOf(role: AccessRole, caller: PeerIdentity): string | undefined {
    const reason = this.#reasonAgainst(role, caller);
    if (reason === undefined) return undefined;
    const { remoteAddress, certificateNames } = caller;
    const name = certificateNames[0] ?? 'a caller without certificate';
    const host = remoteAddress.replace(/:\d+$/, '');
    this.#warnings.warn(`refused ${name} at ${host} as ${role}: ${reason}`);
    return `${this.#options.serverId}: ${name} may not act as ${role}: ${reason}`;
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
      const result: unknown = authorize === undefined || authorize(role, caller);
      logRejection(result, 'authorize, which must return synchronously,', this.#options.logger);
      return result === true ? undefined : 'the program does not allow it';
    } catch (error) {
      this.#options.logger.log('error', `authorize failed: ${messageOf(error)}`, {
        error: toError(error),
      });
      return 'the program could not decide';
    }
  }
}
