/** How the OM's leader reaches OpenID providers. */

export interface ProviderRequest {
  readonly url: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** In PEM, in place of the system's. */
  readonly ca?: string | undefined;
}

/** Both reject after ten seconds, and beyond 1 MiB. */
export interface ProviderIo {
  /** It follows no redirect. */
  send(request: ProviderRequest, signal: AbortSignal): Promise<Response>;
  readFile(path: string, signal: AbortSignal): Promise<string>;
}
