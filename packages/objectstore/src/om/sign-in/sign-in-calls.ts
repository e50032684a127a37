/** Admits the calls of `OmSignIn`, which anybody can cause without credentials. */
import * as v from 'valibot';
import type { ControlRequest } from '../../rpc/control/control-protocol.js';
import { count } from '../../rpc/control/parse.js';
import type { OmSignIn } from '../../rpc/om/sign-ins.js';
import { fields } from '../methods/method-types.js';
import { name, optionalName } from '../methods/schemas.js';
import { hasProviders, refusal } from '../state/sign-ins.js';
import type { SignInDependencies, SignInService } from './sign-in-service.js';

const MAX_CALLS = 256;
/** A caller that has stopped waiting repeats its call well within this time. */
const REPEAT_MS = 2000;

const token = { token: v.string(), roleArn: optionalName, accessToken: v.optional(v.string()) };
const PARSERS: Readonly<Record<keyof OmSignIn, (args: unknown) => never>> = {
  listProviders: fields({}),
  explainToken: fields(token),
  signInWithToken: fields({ ...token, seconds: v.optional(count) }),
  importSignIn: fields({
    provider: name,
    claims: v.looseObject({ iss: name, sub: v.pipe(v.string(), v.minLength(1)) }),
    policyNames: v.optional(v.array(name)),
  }),
  beginSignIn: fields({ provider: name, redirectUri: name }),
  finishSignIn: fields({ sealed: name, query: v.string() }),
};

export const SIGN_IN_METHODS: readonly string[] = Object.keys(PARSERS);

export class SignInCalls {
  readonly #deps: SignInDependencies;
  /** By request id. A code works once, so a retry after a timeout joins the first. */
  readonly #calls = new Map<string, { readonly reply: Promise<unknown>; endedMs?: number }>();
  #service: Promise<SignInService> | undefined;

  constructor(deps: SignInDependencies) {
    this.#deps = deps;
  }

  async maintain(): Promise<void> {
    if (this.#deps.work.read(hasProviders)) await (await this.#load()).maintain();
  }

  async handle({ method, requestId, args }: ControlRequest): Promise<unknown> {
    const {
      work,
      runtime: { clock },
    } = this.#deps;
    const name = method as keyof OmSignIn;
    const run = async (): Promise<unknown> => await (await this.#load())[name](PARSERS[name](args));
    if (name === 'listProviders') return work.read(hasProviders) ? await run() : { items: [] };
    const startMs = clock.nowMs();
    for (const [id, { endedMs = startMs }] of this.#calls) {
      if (startMs - endedMs > REPEAT_MS) this.#calls.delete(id);
    }
    const earlier = this.#calls.get(requestId);
    if (earlier !== undefined) return await earlier.reply;
    if (this.#calls.size >= MAX_CALLS)
      throw refusal('IDPCommunicationError', 'Too many sign-ins are in progress. Try again.');
    const reply = run();
    this.#calls.set(requestId, { reply });
    const [{ status }] = await Promise.allSettled([reply]);
    if (status === 'fulfilled' && name === 'finishSignIn')
      this.#calls.set(requestId, { reply, endedMs: clock.nowMs() });
    else this.#calls.delete(requestId);
    return await reply;
  }

  #load(): Promise<SignInService> {
    this.#service ??= import('./sign-in-service.js').then(
      (one) => new one.SignInService(this.#deps),
    );
    return this.#service;
  }
}
