import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { DetailedPeerCertificate, PeerCertificate, TLSSocket } from 'node:tls';
import { NO_CERTIFICATE, type PeerIdentity } from '../transport.js';
import { isRevoked, type Link, permits, verifyChain } from './chain.js';
import type { TlsMaterial } from './material.js';

/** The other end of a TLS connection, as the handshake verified it. */
export class TlsPeer {
  readonly identity: Omit<PeerIdentity, 'remoteAddress'>;
  readonly #material: TlsMaterial;
  /** Undefined when extra certificates of the peer hide the chain that TLS verified. */
  readonly #chain: readonly Link[] | undefined;

  private constructor(certificate: DetailedPeerCertificate, material: TlsMaterial) {
    this.#material = material;
    const chain = verifyChain(presentedChain(certificate), material.trusted, Date.now());
    this.#chain = chain;
    this.identity = {
      certificateNames: certificateNames(certificate),
      hasServerCertificate:
        chain?.every((link) => permits(link.certificate, 'serverAuth')) ?? false,
    };
  }

  /**
   * Call it right after the handshake, with the material that the handshake used. Undefined for
   * plain text, and for a peer without a verified certificate.
   */
  static of(socket: Socket | TLSSocket, material: TlsMaterial | undefined): TlsPeer | undefined {
    if (material === undefined || (socket as Partial<TLSSocket>).authorized !== true) {
      return undefined;
    }
    const certificate = (socket as TLSSocket).getPeerCertificate(true);
    // Null once the socket is destroyed.
    return certificate?.raw === undefined ? undefined : new TlsPeer(certificate, material);
  }

  /**
   * Why the connection must end now that `renewed` is in use; undefined when it may stay. A peer
   * with a hidden chain has to reconnect, so that TLS checks it against the new lists.
   */
  revocationBy(renewed: TlsMaterial): 'revoked' | 'not verifiable' | undefined {
    const { revocationLists } = renewed;
    if (renewed === this.#material || revocationLists.length === 0) return undefined;
    if (this.#chain === undefined) return 'not verifiable';
    return isRevoked(this.#chain, revocationLists) ? 'revoked' : undefined;
  }
}

/** What access rules know of a caller. */
export function identityOf(peer: TlsPeer | undefined, remoteAddress: string): PeerIdentity {
  return { remoteAddress, ...(peer?.identity ?? NO_CERTIFICATE) };
}

/** The peer's certificate and those that Node takes for its issuers, none of them verified. */
function presentedChain(leaf: DetailedPeerCertificate): X509Certificate[] {
  const seen = new Set<DetailedPeerCertificate>();
  for (let one = leaf; one !== undefined && !seen.has(one); one = one.issuerCertificate) {
    seen.add(one);
  }
  return [...seen].map(({ raw }) => new X509Certificate(raw));
}

/** Common name and alternative names of a certificate. */
export function certificateNames(certificate: PeerCertificate | undefined): string[] {
  if (certificate?.subject === undefined) return [];
  const names: string[] = [];
  const commonName: unknown = certificate.subject.CN;
  if (Array.isArray(commonName)) names.push(...commonName.map(String));
  else if (typeof commonName === 'string') names.push(commonName);
  for (const name of alternativeNames(certificate.subjectaltname ?? '')) {
    if (!names.includes(name)) names.push(name);
  }
  return names;
}

/**
 * Splits Node's `DNS:a, IP Address:1.2.3.4` list; a value with special characters is a JSON string
 * there.
 */
function alternativeNames(list: string): string[] {
  const names: string[] = [];
  const pattern = /(?:^|, )[^:,"]+:("(?:[^"\\]|\\.)*"|[^,]*)/g;
  for (const match of list.matchAll(pattern)) {
    const value = match[1] ?? '';
    names.push(value.startsWith('"') ? String(JSON.parse(value)) : value);
  }
  return names;
}
