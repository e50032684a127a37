/**
 * Signs users in, on the OM's leader (spec: O-150). So the store has one cache of each provider's
 * keys, whatever the number of gateways, and no client secret leaves the OM. This module and its
 * libraries are loaded when the first provider or token appears.
 */
import type { Runtime } from 'kontiki';
import { within } from '../../common/time.js';
import {
  displayNameOf,
  hasUnverifiedEmail,
  policyClaims,
  unmetRequirement,
  valuesOfClaim,
} from '../../model/access/claims.js';
import {
  CONSOLE_SESSION_SECONDS,
  isForPeople,
  MAX_TOKEN_BYTES,
  MIN_SESSION_SECONDS,
  maxSecondsOf,
  type Provider,
  roleOf,
  userOfSubject,
} from '../../model/access/providers.js';
import { isStoreError, type StoreError } from '../../model/errors.js';
import type { ArgsOf, ServiceClient } from '../../rpc/control/service.js';
import type {
  GivenToken,
  OmSignIn,
  ProviderStatus,
  SignedIn,
  SignIn,
  SignInCommands,
  TokenReport,
} from '../../rpc/om/sign-ins.js';
import type { Maintenance } from '../leader/maintenance.js';
import { requirePolicy, whyUnenforceable } from '../state/identities.js';
import type { Keyring } from '../state/keyring.js';
import { quoted } from '../state/limits.js';
import {
  type Admission,
  admitSignIn,
  allProviders,
  expiredUsers,
  hasNoPlace,
  NO_PLACE,
  obstacleOf,
  policiesInClaim,
  refusal,
  requireProvider,
} from '../state/sign-ins.js';
import { ACCESS_KEYS, type ProviderRow } from '../state/tables.js';
import {
  beginFlow,
  type FlowContext,
  finishFlow,
  providerOfFlow,
  userInfoOf,
} from './code-flow.js';
import type { ProviderIo } from './provider-io.js';
import { ProviderLink, REFRESH_MS } from './provider-link.js';
import {
  chooseProvider,
  TOLERANCE_SECONDS,
  unverifiedClaims,
  type Verified,
  verifyToken,
} from './tokens.js';
import {
  checkAccessToken,
  checkKeepsStored,
  checkPolicyClaim,
  stateOfClaim,
} from './unknown-claims.js';

const DEFAULT_SECONDS = 3600;
/** How long a list waits for the first reply of a new provider. */
const LIST_WAIT_MS = 500;

export interface SignInDependencies {
  readonly work: Pick<Maintenance, 'read' | 'now' | 'doubt' | 'signal' | 'settings'>;
  readonly om: ServiceClient<SignInCommands>;
  readonly keyring: Keyring;
  readonly runtime: Runtime;
  readonly io: ProviderIo;
}

interface Linked {
  readonly row: ProviderRow;
  readonly link: ProviderLink;
}

const instantOf = (ms: number): number => Math.max(0, Math.min(Math.floor(ms), 8.64e15));

function noPolicy(provider: Provider, claims: Verified, names: readonly string[]): StoreError {
  const claim = `claim ${quoted(provider.claim ?? '')}`;
  const message =
    names.length > 0
      ? `The ${claim} has ${quoted(names.join(', '))}, and no policy has such a name. Create one.`
      : `The token names no policy in the ${claim}. ` +
        `It has ${quoted(Object.keys(claims).join(', '))}. ` +
        'Let the provider send that claim for this user. It may need one of the `scopes`.';
  return refusal('AccessDenied', message);
}

export class SignInService {
  readonly #deps: SignInDependencies;
  /** By the revision of their rows. */
  #links = new Map<number, ProviderLink>();
  #sweptMs = Number.NEGATIVE_INFINITY;

  constructor(deps: SignInDependencies) {
    this.#deps = deps;
  }

  async maintain(): Promise<void> {
    const { work, om, runtime } = this.#deps;
    await Promise.all((await this.#all()).map(({ link }) => link.refreshIfDue()));
    if (runtime.clock.nowMs() - this.#sweptMs < REFRESH_MS || work.doubt()) return;
    const expired = await work.read((reader) => expiredUsers(reader, work.now()));
    if (expired.length > 0) await om.call('expireSignIns', {});
    this.#sweptMs = runtime.clock.nowMs();
  }

  async listProviders(): Promise<{ items: ProviderStatus[] }> {
    const { work, runtime } = this.#deps;
    const all = await this.#all();
    await within(runtime, LIST_WAIT_MS, Promise.all(all.map(({ link }) => link.refreshIfDue())));
    const items = all.map(({ row, link: { cached, failure } }): ProviderStatus => {
      const { clientSecret, ...provider } = row.provider;
      const outage = {
        what: `The keys of the provider ${provider.name} cannot be fetched from ${failure}`,
        next: 'Start the provider, or correct its settings. The store tries again every 30 seconds',
      };
      return {
        ...provider,
        roleArn: `arn:${provider.origin ? 'minio' : 'aws'}:iam:::role/${roleOf(provider)}`,
        hasLogin:
          !row.isOff &&
          isForPeople(provider, !!(clientSecret ?? row.sealedSecret)) &&
          (cached ? 'authorization_endpoint' in cached.metadata : !!provider.configUrl),
        presentIssuer: cached?.metadata.issuer,
        problem:
          failure && !row.isOff
            ? outage
            : work.read(
                (reader) =>
                  obstacleOf(reader, row, cached?.metadata.issuer) ??
                  (hasNoPlace(reader) ? NO_PLACE : undefined),
              ),
      };
    });
    return { items };
  }

  async explainToken(given: GivenToken): Promise<TokenReport> {
    const report = { isAccepted: false, checks: [] as string[], claims: {}, policyNames: [] };
    const passed = (check: string): void => void report.checks.push(`Passed: ${check}.`);
    try {
      report.claims = unverifiedClaims(given.token);
      const linked = await this.#choose(given);
      passed(`The provider is ${linked.row.provider.name}`);
      const claims = await this.#verify(linked, given, passed);
      const signIn = this.#signInOf(linked.row, claims, 0);
      const { id, policyNames } = this.#admit(signIn);
      passed(`The user is ${id}`);
      if (hasUnverifiedEmail(signIn.claims)) passed('Its unverified email address is ignored');
      if (policyNames.length === 0) throw noPolicy(linked.row.provider, claims, signIn.claimed);
      this.#checkEnforceable(signIn, policyNames);
      const unknown = signIn.claimed.filter((name) => !policyNames.includes(name));
      if (unknown.length > 0)
        passed(`These name no policy, and are skipped: ${unknown.join(', ')}`);
      return { ...report, isAccepted: true, policyNames };
    } catch (error) {
      if (!isStoreError(error, 'AccessDenied')) throw error;
      return { ...report, checks: [...report.checks, `Failed: ${error.message}`] };
    }
  }

  async signInWithToken(given: ArgsOf<OmSignIn, 'signInWithToken'>): Promise<SignedIn> {
    const linked = await this.#choose(given);
    const most = maxSecondsOf(linked.row.provider);
    const { seconds = Math.min(DEFAULT_SECONDS, most) } = given;
    if (seconds <= most) return await this.#signIn(linked, given, seconds);
    throw refusal(
      'ValidationError',
      `DurationSeconds must be from ${MIN_SESSION_SECONDS} to ${most}, the provider's maxSeconds.`,
    );
  }

  async importSignIn(args: ArgsOf<OmSignIn, 'importSignIn'>): Promise<{ id: string }> {
    const { row } = this.#flowOf(args.provider);
    const claims = { ...args.claims, iat: 0, exp: 0 } as Verified;
    const unmet = unmetRequirement(row.provider, claims);
    if (unmet !== undefined)
      throw refusal('AccessDenied', `the provider does not admit its claim ${quoted(unmet)}`);
    const ofToken = this.#signInOf(row, claims, DEFAULT_SECONDS);
    const signIn = { ...ofToken, claimed: args.policyNames ?? ofToken.claimed };
    const id = userOfSubject(row.provider.name, claims.sub);
    // What the provider has said since is newer than what MinIO had stored.
    if (this.#deps.work.read((rows) => rows.get(ACCESS_KEYS, id))?.signIn?.issuedMs) return { id };
    const { policyNames } = this.#admit(signIn);
    if (policyNames.length === 0) throw refusal('AccessDenied', 'its user has no policy');
    this.#checkEnforceable(signIn, policyNames);
    await this.#deps.om.call('recordSignIn', signIn);
    return { id };
  }

  async beginSignIn(
    args: ArgsOf<OmSignIn, 'beginSignIn'>,
  ): Promise<{ url: string; sealed: string }> {
    return await beginFlow(
      this.#flowOf(args.provider),
      args.redirectUri,
      this.#deps.runtime.random,
    );
  }

  async finishSignIn(args: ArgsOf<OmSignIn, 'finishSignIn'>): Promise<SignedIn> {
    const { work, keyring } = this.#deps;
    const flow = this.#flowOf(providerOfFlow(args.sealed));
    const { provider, sealedSecret } = flow.row;
    const secret = sealedSecret
      ? work.read((rows) => keyring.unseal(rows, 'token', sealedSecret))
      : provider.clientSecret;
    const seconds = Math.min(CONSOLE_SESSION_SECONDS, maxSecondsOf(provider));
    return await this.#signIn(flow, await finishFlow(flow, args, secret), seconds);
  }

  #linked(row: ProviderRow): Linked {
    const {
      io,
      runtime: { clock },
      work: { signal },
    } = this.#deps;
    const link =
      this.#links.get(row.revision) ?? new ProviderLink(row.provider, { io, clock, signal });
    this.#links.set(row.revision, link);
    return { row, link };
  }

  async #all(): Promise<Linked[]> {
    const all = (await this.#deps.work.read(allProviders)).map((row) => this.#linked(row));
    this.#links = new Map(all.map(({ row, link }) => [row.revision, link]));
    return all;
  }

  #flowOf(name: string): Linked & FlowContext {
    const { work } = this.#deps;
    const row = work.read((reader) => requireProvider(reader, name));
    return {
      ...this.#linked(row),
      stateKey: Buffer.from(row.stateKey, 'base64'),
      nowMs: work.now(),
    };
  }

  async #choose({ token, roleArn }: GivenToken): Promise<Linked> {
    const all = await this.#all();
    const chosen = await chooseProvider(
      all.map(({ link }) => link),
      unverifiedClaims(token),
      roleArn,
    );
    return all.find(({ link }) => link === chosen) as Linked;
  }

  async #verify(
    { link }: Linked,
    { token, accessToken }: GivenToken,
    passed?: (check: string) => void,
  ): Promise<Verified> {
    const { provider } = link;
    const signed = await verifyToken(link, token, this.#deps.work.now());
    passed?.(`Its signature, issuer (${signed.iss}), audience and times are valid`);
    checkAccessToken(provider, accessToken);
    const required = Object.keys(provider.require ?? {});
    const isLacking = required
      .concat(provider.claim ?? [])
      .some((name) => valuesOfClaim(signed, name).length === 0);
    const asks = accessToken && (provider.userInfo || isLacking);
    const claims = { ...(asks && (await userInfoOf(link, accessToken, signed.sub))), ...signed };
    const unmet = unmetRequirement(provider, claims);
    if (unmet !== undefined) {
      const what = `The claim ${quoted(unmet)} is ${stateOfClaim(claims, unmet)}`;
      const rule = `which the \`require\` of the provider ${provider.name} does not admit`;
      throw refusal('AccessDenied', `${what}, ${rule}. Ask the store's administrator.`);
    }
    for (const name of required) passed?.(`The claim ${name} is as required`);
    checkPolicyClaim(provider, claims, !asks && !!link.cached?.metadata.userinfo_endpoint);
    return claims;
  }

  #signInOf({ provider, revision }: ProviderRow, token: Verified, seconds: number): SignIn {
    const { work, runtime } = this.#deps;
    const stated = {
      claims: policyClaims(provider, token),
      claimed: work.read((reader) => policiesInClaim(reader, provider, token)),
    };
    if (Object.values(stated).some((one) => JSON.stringify(one).length > MAX_TOKEN_BYTES)) {
      throw refusal('InvalidIdentityToken', 'The claims have more than 64 KiB. Send fewer groups.');
    }
    return {
      ...stated,
      provider: provider.name,
      revision,
      issuer: token.iss,
      subject: token.sub,
      name: displayNameOf(token),
      issuedMs: instantOf(1000 * (token.iat ?? token.exp)),
      tokenExpiresMs: instantOf(1000 * (token.exp + TOLERANCE_SECONDS)),
      untilMs: work.now() + 1000 * seconds,
      pausesMs: instantOf(work.now() + (work.settings.signInKeysMs ?? 0)),
      secret: Buffer.from(runtime.random.bytes(30)).toString('base64url'),
    };
  }

  #admit(signIn: SignIn): Admission {
    const admission = this.#deps.work.read((reader) => admitSignIn(reader, signIn));
    checkKeepsStored(signIn.claims, admission.known?.claims);
    if (admission.known || !this.#deps.work.read(hasNoPlace)) return admission;
    throw refusal('AccessDenied', `${NO_PLACE.what}. Ask the store's administrator.`);
  }

  #checkEnforceable({ claims }: SignIn, names: readonly string[] = []): void {
    const why = this.#deps.work.read((rows) =>
      whyUnenforceable(
        names.map((one) => requirePolicy(rows, one)),
        claims,
      ),
    );
    if (why !== undefined) throw refusal('AccessDenied', why);
  }

  async #signIn(linked: Linked, given: GivenToken, seconds: number): Promise<SignedIn> {
    const { work, om, keyring } = this.#deps;
    const claims = await this.#verify(linked, given);
    const signIn = this.#signInOf(linked.row, claims, seconds);
    // A refusal leaves no log entry either.
    const { id, known, policyNames } = this.#admit(signIn);
    const { serial } = known || policyNames.length > 0 ? await om.call('recordSignIn', signIn) : {};
    if (serial === undefined) throw noPolicy(linked.row.provider, claims, signIn.claimed);
    const row = work.read((rows) => rows.get(ACCESS_KEYS, id));
    if (row?.serial !== serial)
      throw refusal(
        'ExpiredTokenException',
        "The user's rights have just changed. Get a new token.",
      );
    this.#checkEnforceable(signIn, row.policyNames);
    const { sealedSecret, ...key } = row;
    if (sealedSecret) key.secret = work.read((rows) => keyring.unsealSecret(rows, sealedSecret));
    return { key, expiresMs: signIn.untilMs };
  }
}
