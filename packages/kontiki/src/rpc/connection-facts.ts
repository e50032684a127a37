/**
 * What the failure of a connection proves about the server. The facts are plain fields of the
 * error, so they also pass from an I/O thread to the main thread.
 */

export interface ConnectionFacts {
  /** The connection failed before it could carry a request, so the server has got none over it. */
  readonly wasNeverOpen?: boolean;
  /**
   * The server's machine had accepted the connection, and the client gave it up for lack of an
   * answer. The server may still run, for example with a blocked main thread.
   */
  readonly wasUnanswered?: boolean;
}

export const withFacts = <Failure extends Error>(error: Failure, facts: ConnectionFacts): Failure =>
  Object.assign(error, facts);

export const factsOf = (error: Error | undefined): ConnectionFacts =>
  (error ?? {}) as ConnectionFacts;
