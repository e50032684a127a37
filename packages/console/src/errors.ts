import { KontikiError } from 'kontiki';

/** Why the console refused or failed a request. */
export type ConsoleErrorReason =
  | 'BadRequest'
  | 'LoginRequired'
  | 'Forbidden'
  | 'NotFound'
  | 'Conflict'
  | 'TooLarge'
  | 'TooManyRequests'
  | 'Internal'
  | 'Unavailable';

const STATUS: Readonly<Record<ConsoleErrorReason, number>> = {
  BadRequest: 400,
  LoginRequired: 401,
  Forbidden: 403,
  NotFound: 404,
  Conflict: 409,
  TooLarge: 413,
  TooManyRequests: 429,
  Internal: 500,
  Unavailable: 503,
};

/** A failure that the user of the console gets to see. The message names the next step. */
export class ConsoleError extends KontikiError {
  /** `KONTIKI_CONSOLE_` and the reason in upper case, such as `KONTIKI_CONSOLE_NOT_FOUND`. */
  readonly code: string;
  readonly reason: ConsoleErrorReason;
  /** The HTTP status. */
  readonly status: number;

  constructor(reason: ConsoleErrorReason, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.reason = reason;
    this.status = STATUS[reason];
    this.code = `KONTIKI_CONSOLE_${reason.replace(/\B[A-Z]/g, '_$&').toUpperCase()}`;
  }
}

/** A change that is made only if it is sent again with `confirm`. The message is the warning. */
export class ConfirmationRequired extends ConsoleError {
  override readonly code = 'KONTIKI_CONSOLE_CONFIRMATION_REQUIRED';

  constructor(warning: string) {
    super('Conflict', warning);
  }
}

export const messageOf = (thrown: unknown): string =>
  thrown instanceof Error ? thrown.message : String(thrown);
