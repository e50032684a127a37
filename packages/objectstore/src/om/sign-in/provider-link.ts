/** Fetches and caches a provider's discovery document and keys. No URL comes from a token. */
import { createLocalJWKSet, type JWTVerifyGetKey } from 'jose';
import type { Clock } from 'kontiki';
import type { ServerMetadata } from 'openid-client';
import type { Provider } from '../../model/access/providers.js';
import { messageOf } from '../../model/errors.js';
import { DAY_MS } from '../../model/lifecycle.js';
import { refusal } from '../state/sign-ins.js';
import type { ProviderIo, ProviderRequest } from './provider-io.js';

export const REFRESH_MS = 600_000;
/** After a failure, and between two fetches for an unknown key. */
const RETRY_MS = 30_000;
/** The same while there are no keys at all, and somebody waits. */
const URGENT_RETRY_MS = 1000;

export interface Discovered {
  readonly metadata: ServerMetadata;
  readonly keys: JWTVerifyGetKey;
  readonly fetchedMs: number;
}

export interface LinkDependencies {
  readonly io: ProviderIo;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly signal: AbortSignal;
}

/** The parser's own message would quote the text, which may be a secret. */
function parseObject(text: string): ServerMetadata & { keys: [] } {
  try {
    return { ...JSON.parse(text) };
  } catch (cause) {
    throw new Error('it is not JSON', { cause });
  }
}

const keysIn = (text: string): JWTVerifyGetKey => createLocalJWKSet(parseObject(text));

export class ProviderLink {
  readonly provider: Provider;
  readonly #deps: LinkDependencies;
  #discovered: Discovered | undefined;
  #failure: string | undefined;
  #fetching: Promise<void> | undefined;
  #triedMs = Number.NEGATIVE_INFINITY;
  #missedMs = Number.NEGATIVE_INFINITY;

  constructor(provider: Provider, deps: LinkDependencies) {
    this.provider = provider;
    this.#deps = deps;
  }

  /** Why the latest fetch has failed. */
  get failure(): string | undefined {
    return this.#failure;
  }

  get cached(): Discovered | undefined {
    const found = this.#discovered;
    return found && this.#ageOf(found.fetchedMs) < DAY_MS ? found : undefined;
  }

  async refreshIfDue(): Promise<void> {
    if (this.#ageOf(this.#triedMs) >= (this.#failure ? RETRY_MS : REFRESH_MS))
      await this.#refresh();
  }

  async discover(): Promise<Discovered> {
    if (!this.cached && this.#ageOf(this.#triedMs) >= URGENT_RETRY_MS) await this.#refresh();
    if (this.cached) return this.cached;
    const what = `The store cannot get the keys of the provider ${this.provider.name}`;
    throw refusal('IDPCommunicationError', `${what}. Try again; its \`status\` has the cause.`);
  }

  /** For a token whose key the provider may have added since. */
  async discoverAgain(): Promise<Discovered> {
    await this.#fetching;
    if (this.#ageOf(this.#missedMs) >= RETRY_MS) {
      this.#missedMs = this.#deps.clock.nowMs();
      await this.#refresh();
    }
    await this.#fetching;
    return await this.discover();
  }

  get allowsHttp(): boolean {
    return this.provider.configUrl?.startsWith('http:') ?? false;
  }

  async send(request: ProviderRequest): Promise<Response> {
    const { io, signal } = this.#deps;
    const { caFile } = this.provider;
    if (!(this.allowsHttp ? /^https?:/ : /^https:/).test(request.url))
      throw new Error('it is no https: URL');
    return await io.send({ ...request, ca: caFile && (await io.readFile(caFile, signal)) }, signal);
  }

  #ageOf(timeMs: number): number {
    return this.#deps.clock.nowMs() - timeMs;
  }

  #refresh(): Promise<void> {
    this.#fetching ??= this.#load().finally(() => {
      this.#triedMs = this.#deps.clock.nowMs();
      this.#fetching = undefined;
    });
    return this.#fetching;
  }

  async #load(): Promise<void> {
    const { io, clock, signal } = this.#deps;
    const { configUrl, jwksFile, jwksUrl, issuer } = this.provider;
    let source = configUrl;
    try {
      const metadata = {
        ...parseObject(configUrl ? await this.#get(configUrl) : '{}'),
        ...(issuer && { issuer }),
      };
      const keysAt = jwksFile ?? jwksUrl ?? metadata.jwks_uri;
      if (!metadata.issuer || typeof metadata.issuer !== 'string' || typeof keysAt !== 'string') {
        throw new Error('it has no issuer and jwks_uri');
      }
      source = keysAt;
      const keys = jwksFile
        ? keysIn(await io.readFile(jwksFile, signal))
        : await this.#fetchKeys(keysAt);
      this.#discovered = {
        metadata,
        keys,
        fetchedMs: clock.nowMs(),
      };
      this.#failure = undefined;
    } catch (error) {
      const cause = error instanceof AggregateError ? error.errors[0] : error;
      const isOdd = source === configUrl && !source?.includes('/.well-known/');
      const hint = isOdd ? ' (a configUrl usually ends in /.well-known/openid-configuration)' : '';
      this.#failure = `${source?.slice(0, 300)}: ${messageOf(cause)}${hint}`;
    }
  }

  /**
   * The bearer token goes to no origin that only the discovery document names. Kubernetes names
   * one for its keys, and also serves them under the same path at the document's own origin.
   */
  async #fetchKeys(url: string): Promise<JWTVerifyGetKey> {
    const { configUrl = url, jwksUrl, bearerFile } = this.provider;
    const [{ origin }, named] = [new URL(configUrl), new URL(url)];
    if (!bearerFile || jwksUrl || named.origin === origin) return keysIn(await this.#get(url));
    try {
      return keysIn(await this.#get(origin + named.pathname + named.search));
    } catch {
      const text = await this.#get(url, false).catch((cause) => {
        const next = "bearerFile's token goes there only if you name that URL as jwksUrl";
        throw new Error(`${messageOf(cause)} (${next})`, { cause });
      });
      return keysIn(text);
    }
  }

  async #get(url: string, sendsBearer = true): Promise<string> {
    const { io, signal } = this.#deps;
    const { bearerFile } = this.provider;
    const bearer = sendsBearer &&
      bearerFile && {
        authorization: `Bearer ${await io.readFile(bearerFile, signal)}`,
      };
    const reply = await this.send({
      url,
      method: 'GET',
      headers: { 'user-agent': 'kontiki', ...bearer },
    });
    if (reply.status === 200) return await reply.text();
    const isRedirect = reply.status >= 300 && reply.status < 400;
    throw new Error(
      isRedirect ? 'it redirects, so name the final URL' : `the status is ${reply.status}`,
    );
  }
}
