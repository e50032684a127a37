import { InvalidArgumentError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { RpcTransport, TlsOptions } from '../transport.js';
import { checkTls, type TlsFindings } from './check.js';
import { loadRenewedServerTls } from './contexts.js';
import { loadTls, type TlsEnd, type TlsMaterial } from './material.js';

const SLOT_NAMES = ['default', 'server', 'client', 'admin', 'dataStream'] as const;
type SlotName = (typeof SLOT_NAMES)[number];

/** TLS slots of a server or client, by name. */
export type NamedSlots = { readonly [name in SlotName]?: TlsOptions };

export interface SlotOwner {
  readonly end: TlsEnd;
  readonly logger: Logger;
  /** The transport that the application supplied, if any. */
  readonly transport?: RpcTransport | undefined;
  /** The slots that a listener or connection uses; the others are not looked at. */
  readonly used: readonly (TlsOptions | undefined)[];
  /** Whether a server has other members to connect to. */
  hasPeers(): boolean;
}

/** Health probes may come at any rate, and a check verifies signatures. */
const RECHECK_MS = 1_000;

/** The TLS material of a server or client: validated at the start and on each renewal. */
export class CheckedSlots {
  /** The slots in the form for the transport, which knows them by identity. */
  readonly initial: NamedSlots;
  readonly #owner: SlotOwner;
  readonly #current = new Map<SlotName, TlsMaterial>();
  #lastCheck: { readonly atMs: number; readonly fault: string | undefined } | undefined;

  /** Throws TlsConfigurationError for a slot that cannot be used. */
  constructor(given: NamedSlots, owner: SlotOwner) {
    this.#owner = owner;
    this.initial = given;
    if (!this.#isValidated) return;
    const initial = { ...given };
    for (const name of SLOT_NAMES) {
      const tls = given[name];
      if (tls === undefined || !owner.used.includes(tls)) continue;
      const material = loadTls(tls, owner.end, `tls.${name}`);
      const { revoked } = this.#accept(name, material);
      if (revoked !== undefined) throw revoked;
      this.#current.set(name, material);
      initial[name] = material.options;
    }
    this.initial = initial;
  }

  /**
   * Validates all slots of `next` before `apply` gets any of them. Throws InvalidArgumentError for
   * a slot that did not exist at the start, and TlsConfigurationError for an unusable one.
   */
  renew(next: NamedSlots, apply: (made: NamedSlots, next: NamedSlots) => void): void {
    const renewed = new Map<SlotName, TlsMaterial>();
    for (const name of SLOT_NAMES) {
      const [tls, before] = [next[name], this.initial[name]];
      if (tls === undefined) continue;
      if (before === undefined) throw new InvalidArgumentError(`there is no TLS slot ${name}`);
      if (!this.#current.has(name)) continue;
      const material =
        this.#owner.end === 'server'
          ? loadRenewedServerTls(tls, before, `tls.${name}`)
          : loadTls(tls, 'client', `tls.${name}`);
      // A list that revokes our own certificate still applies: it may revoke others, too.
      const { revoked } = this.#accept(name, material);
      if (revoked !== undefined) this.#owner.logger.log('error', revoked.message);
      renewed.set(name, material);
    }
    const loaded = Object.fromEntries([...renewed].map(([name, one]) => [name, one.options]));
    apply(this.initial, this.#isValidated ? loaded : next);
    for (const [name, material] of renewed) this.#current.set(name, material);
    this.#lastCheck = undefined;
  }

  /** Why new connections fail by now, such as a certificate that expired while in use. */
  fault(nowMs = Date.now()): string | undefined {
    if (this.#lastCheck === undefined || Math.abs(nowMs - this.#lastCheck.atMs) >= RECHECK_MS) {
      const [fault] = [...this.#current].flatMap(([name, material]) => {
        const { errors, revoked } = this.#check(name, material, nowMs);
        return revoked === undefined ? errors : [...errors, revoked];
      });
      this.#lastCheck = { atMs: nowMs, fault: fault?.message };
    }
    return this.#lastCheck.fault;
  }

  /** Another kind of transport may ignore the material, or read it in a form of its own. */
  get #isValidated(): boolean {
    const { transport } = this.#owner;
    return transport === undefined || transport.usesNodeTls === true;
  }

  #accept(name: SlotName, material: TlsMaterial): TlsFindings {
    const findings = this.#check(name, material, Date.now());
    const [error] = findings.errors;
    if (error !== undefined) throw error;
    for (const warning of findings.warnings) this.#owner.logger.log('warn', warning);
    return findings;
  }

  #check(name: SlotName, material: TlsMaterial, nowMs: number): TlsFindings {
    const accepts = this.#owner.end === 'server';
    const memberSlot = this.initial.server === undefined ? 'default' : 'server';
    const connects = !accepts || name === memberSlot || name === 'dataStream';
    const findings = checkTls(material, { accepts, connects }, nowMs);
    if (!accepts || !connects || this.#owner.hasPeers()) return findings;
    // A group of one connects to nobody: what only that needs matters once the group grows.
    const { errors } = checkTls(material, { accepts, connects: false }, nowMs);
    const later = findings.errors.map(({ message }) => `once there are other members: ${message}`);
    return { ...findings, errors, warnings: [...later, ...findings.warnings] };
  }
}
