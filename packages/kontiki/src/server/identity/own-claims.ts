import { encodeIdentityClaim } from '../../proto/convert/identity-claim.js';
import type { IdentityClaim } from '../../protocol/identity.js';
import type { Lineage } from '../../protocol/lineage.js';

/**
 * A member's serialized claim in its two forms. Each is the same array for as long as nothing
 * changes. The short form has only the newest leadership, enough for a peer that has it too.
 */
export class OwnClaims {
  #claim: IdentityClaim | undefined;
  #lineage: Lineage | undefined;
  #short: Uint8Array | undefined;
  #long: Uint8Array | undefined;

  of(claim: IdentityClaim, lineage: Lineage, form: 'short' | 'long'): Uint8Array {
    if (claim !== this.#claim || lineage !== this.#lineage) {
      this.#claim = claim;
      this.#lineage = lineage;
      this.#short = undefined;
      this.#long = undefined;
    }
    if (form === 'long') {
      this.#long ??= encodeIdentityClaim({ ...claim, lineage });
      return this.#long;
    }
    this.#short ??= encodeIdentityClaim({
      ...claim,
      lineage: { ...lineage, leaderships: lineage.leaderships.slice(0, 1) },
    });
    return this.#short;
  }
}
