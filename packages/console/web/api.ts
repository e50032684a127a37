import { useEffect, useState } from 'preact/hooks';
import type { ErrorReply } from '../src/api/common.js';
import { type Query, withQuery } from './router.js';
import { Shared, useShared } from './state.js';

const STORED_AS = 'kontiki-session';
const READ_TIMEOUT_MS = 20_000;
const LIVE_INTERVAL_MS = 1000;
const RETRY_MS = 2000;
const STALE_AFTER_MS = 5000;

/** The bearer token of the login; empty without one. */
export const bearer = new Shared(localStorage.getItem(STORED_AS) ?? '');
bearer.subscribe(() => localStorage.setItem(STORED_AS, bearer.value));

/** Why the last session ended, if the user did not end it. */
export const loginNotice = new Shared('');

const changes = new Shared(0);
/** Has the page read its data again. */
export const reload = (): void => changes.set(changes.value + 1);

export class ApiError extends Error {
  /** 0 if there was no reply. */
  readonly status: number;
  /** The message is a warning, and the request works with `confirm`. */
  readonly needsConfirmation: boolean;

  constructor(status: number, message: string, code?: string) {
    super(message);
    this.status = status;
    this.needsConfirmation = code === 'KONTIKI_CONSOLE_CONFIRMATION_REQUIRED';
  }
}

export const NO_CONNECTION = 'The console does not reply. Check that it is still running.';

export const toApiError = (thrown: unknown): ApiError =>
  thrown instanceof ApiError ? thrown : new ApiError(0, NO_CONNECTION);

/** The error of a failed reply to a request with this token. */
export function failureOf(status: number, body: ErrorReply | null, token: string): ApiError {
  const message = body?.error?.message ?? `The console replied with status ${status}.`;
  if (status === 401 && token !== '' && token === bearer.value) {
    loginNotice.set('Your session has ended. Log in again.');
    bearer.set('');
  }
  return new ApiError(status, message, body?.error?.code);
}

export async function request<Result>(
  method: string,
  path: string,
  { query, body, signal }: { query?: Query; body?: object; signal?: AbortSignal } = {},
): Promise<Result> {
  const token = bearer.value;
  const response = await fetch(withQuery(`api/${path}`, query), {
    method,
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
    signal: signal ?? null,
  });
  if (response.ok) return await response.json();
  throw failureOf(response.status, await response.json().catch(() => null), token);
}

/** Neither `data` nor `error` while loading. A failure discards the data. */
export interface Resource<Data> {
  readonly data?: Data;
  readonly error?: ApiError;
  /** Live data whose refresh is overdue. */
  readonly isStale?: boolean;
}

/** Reads `path`; with `isLive`, again and again while the page is visible. */
export function useResource<Data>(path: string, query: Query = {}, isLive = false): Resource<Data> {
  const url = withQuery(path, query);
  const version = useShared(changes);
  const [resource, setResource] = useState<Resource<Data>>({});
  useEffect(() => {
    let isActive = true;
    let next: number | undefined;
    const markStale = () => setResource((old) => ({ ...old, isStale: true }));
    let overdue = setTimeout(markStale, STALE_AFTER_MS);
    const read = async (): Promise<void> => {
      const signal = AbortSignal.timeout(READ_TIMEOUT_MS);
      const result: Resource<Data> = await request<Data>('GET', url, { signal }).then(
        (data) => ({ data }),
        (thrown) => ({ error: toApiError(thrown) }),
      );
      if (!isActive) return;
      clearTimeout(overdue);
      setResource(result);
      if (isLive) overdue = setTimeout(markStale, STALE_AFTER_MS);
      const isTransient = result.error && (result.error.status === 0 || result.error.status >= 500);
      if (isTransient) schedule(RETRY_MS);
      else if (isLive) schedule(LIVE_INTERVAL_MS);
    };
    const schedule = (delayMs: number): void => {
      next = setTimeout(() => (document.hidden ? schedule(delayMs) : void read()), delayMs);
    };
    void read();
    return () => {
      isActive = false;
      clearTimeout(next);
      clearTimeout(overdue);
    };
  }, [url, version, isLive]);
  return resource;
}
