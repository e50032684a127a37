/** Checks that material which has loaded can complete a handshake now. */
import type { X509Certificate } from 'node:crypto';
import { isRevoked, isRoot, isValidAt, type Link, permits, verifyChain } from './chain.js';
import { type TlsConfigurationError, unusable } from './errors.js';
import type { TlsMaterial } from './material.js';

/** What material is used for. A member both accepts and makes connections. */
export interface TlsUse {
  readonly accepts: boolean;
  readonly connects: boolean;
}

export interface TlsFindings {
  /** No handshake can succeed. */
  readonly errors: TlsConfigurationError[];
  /** Some handshakes will probably fail. */
  readonly warnings: string[];
  /** Set when our own certificate is on one of our revocation lists. */
  readonly revoked: TlsConfigurationError | undefined;
}

const CHECK_CLOCK = "check this machine's clock";

/** `nowMs` is the system's time, by which OpenSSL judges. */
export function checkTls(material: TlsMaterial, use: TlsUse, nowMs = Date.now()): TlsFindings {
  const { chain, trusted, revocationLists, options } = material;
  const names = options.sourceNames;
  const ownChain = verifyChain(chain, trusted, nowMs);
  const isMember = use.accepts && use.connects;
  const verifiesPeers = use.connects || options.mutual;
  const lists = listProblems(material, isMember ? ownChain : undefined, nowMs);
  const errors = [
    ...(verifiesPeers ? [...trustProblems(material, nowMs), ...lists.errors] : []),
    ...ownProblems(material, use, ownChain, nowMs),
  ];
  const warnings = verifiesPeers ? lists.warnings.map(({ message }) => message) : [];
  if (isMember && trusted.length > 0 && ownChain === undefined) {
    warnings.push(
      `${names.certificateChain} does not lead to a CA in ${names.trustCertificates}, so members ` +
        'that trust the same CAs will refuse it; add its intermediate CAs, or check the root CA',
    );
  }
  const revoked = isRevoked(ownChain ?? [], revocationLists)
    ? unusable(names.certificateChain, `is revoked by ${names.revocationLists}`, 'issue a new one')
    : undefined;
  return { errors, warnings, revoked };
}

function nameOf({ subject }: X509Certificate): string {
  return JSON.stringify(subject?.replaceAll('\n', ', ') ?? '');
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace('.000', '');
}

function periodProblem(source: string, what: string, fromMs: number, toMs: number, nowMs: number) {
  const [problem, nextStep] =
    nowMs > toMs
      ? [`expired on ${timeText(toMs)}`, 'renew it']
      : [`is not valid until ${timeText(fromMs)}`, 'wait until then'];
  return unusable(source, `holds ${what} that ${problem}`, `${nextStep}, or ${CHECK_CLOCK}`);
}

function validityProblems(source: string, certificate: X509Certificate, nowMs: number) {
  if (isValidAt(certificate, nowMs)) return [];
  const [fromMs, toMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  return [periodProblem(source, `a certificate for ${nameOf(certificate)}`, fromMs, toMs, nowMs)];
}

/** Old roots may stay in a bundle, as long as one is valid. */
function trustProblems({ trusted, options }: TlsMaterial, nowMs: number) {
  const source = options.sourceNames.trustCertificates;
  if (trusted.length === 0) {
    return [unusable(source, 'is missing', 'give the CA that has signed the other members')];
  }
  if (trusted.some((one) => isValidAt(one.certificate, nowMs) && isRoot(one))) return [];
  const root = trusted.find(isRoot);
  if (root !== undefined) return validityProblems(source, root.certificate, nowMs);
  const found = trusted.map(({ certificate }) => nameOf(certificate)).slice(0, 3);
  const nextStep = 'add the self-signed certificate of the CA at the top of the chain';
  return [unusable(source, `holds no root CA, only ${found.join(', ')}`, nextStep)];
}

function ownProblems(
  { chain, options }: TlsMaterial,
  { accepts, connects }: TlsUse,
  ownChain: readonly Link[] | undefined,
  nowMs: number,
): TlsConfigurationError[] {
  const [leaf] = chain;
  if (leaf === undefined) return [];
  const source = options.sourceNames.certificateChain;
  const problems = validityProblems(source, leaf, nowMs);
  const certificates = ownChain?.map(({ certificate }) => certificate) ?? [leaf];
  const needs = { serverAuth: accepts, clientAuth: connects && options.mutual };
  for (const usage of ['serverAuth', 'clientAuth'] as const) {
    const restricted = certificates.find((certificate) => !permits(certificate, usage));
    if (!needs[usage] || restricted === undefined) continue;
    const nextStep =
      needs.serverAuth && needs.clientAuth
        ? 'a member needs both usages: issue it with extendedKeyUsage=serverAuth,clientAuth'
        : `issue it with extendedKeyUsage=${usage}`;
    const problem = `lacks the extended key usage ${usage} in ${nameOf(restricted)}`;
    problems.push(unusable(source, problem, nextStep));
  }
  return problems;
}

/**
 * With revocation lists, TLS refuses every certificate of a CA that has no current list. That is an
 * error for the CAs of `memberChain`, which the other members use too, or when no root is left.
 */
function listProblems(
  { trusted, revocationLists, options }: TlsMaterial,
  memberChain: readonly Link[] | undefined,
  nowMs: number,
): { errors: TlsConfigurationError[]; warnings: TlsConfigurationError[] } {
  if (revocationLists.length === 0) return { errors: [], warnings: [] };
  const source = options.sourceNames.revocationLists;
  const problemsOf = (ca: X509Certificate): TlsConfigurationError[] => {
    const lists = revocationLists.filter((list) => list.isSignedBy(ca));
    if (lists.some((list) => list.thisUpdateMs <= nowMs && nowMs < list.nextUpdateMs)) return [];
    const [list] = lists;
    if (list === undefined) {
      const problem = `holds no list signed by ${nameOf(ca)}, so all its certificates are refused`;
      return [unusable(source, problem, 'add the revocation list of that CA')];
    }
    const what = `a revocation list of ${nameOf(ca)}`;
    return [periodProblem(source, what, list.thisUpdateMs, list.nextUpdateMs, nowMs)];
  };
  const roots = trusted.filter((one) => isValidAt(one.certificate, nowMs) && isRoot(one));
  const ofRoots = roots.flatMap(({ certificate }) => problemsOf(certificate));
  const ofMembers = memberChain?.flatMap(({ issuer }) => problemsOf(issuer)) ?? [];
  return ofRoots.length === roots.length
    ? { errors: ofRoots, warnings: [] }
    : { errors: ofMembers, warnings: ofRoots };
}
