/**
 * The types of the control protocol. A service is an interface of methods with one argument; the
 * argument and the result are JSON values, and a refusal is a StoreError.
 */

// biome-ignore lint/suspicious/noExplicitAny: a constraint that every method satisfies
export type Methods<Api> = { readonly [Name in keyof Api]: (args: any) => unknown };
export type MethodName<Api> = keyof Api & string;
export type ArgsOf<Api, Name extends keyof Api> = Api[Name] extends (args: infer Args) => unknown
  ? Args
  : never;
export type ResultOf<Api, Name extends keyof Api> = Api[Name] extends (args: never) => infer Result
  ? Result
  : never;

/** The argument or the result of a method that has none. */
export type Empty = Readonly<Record<string, never>>;

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /** For all attempts together; then the call fails as `Unavailable`. */
  readonly timeoutMs?: number | undefined;
  /**
   * Identifies a write: a second one with the same id, within ten minutes, gets the first one's
   * result. At most 64 ASCII characters. Default: a new id for each call.
   */
  readonly requestId?: string | undefined;
  /**
   * Gives the arguments of each attempt after the first. If it returns undefined, the call fails as
   * `Unavailable`, and as after a timeout, an earlier attempt may still take effect.
   */
  readonly argsOfRetry?: (() => unknown) | undefined;
}

/** Calls a service. It finds the leader, and retries until the timeout. */
export interface ServiceClient<Api> {
  call<Name extends MethodName<Api>>(
    method: Name,
    args: ArgsOf<Api, Name>,
    options?: CallOptions,
  ): Promise<ResultOf<Api, Name>>;
}
