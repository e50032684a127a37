import { encodeJson } from '../rpc/control/control-protocol.js';
import type { CommandResult, LoggedCommand } from './executor.js';

/** A command on its way through the log of the member that has submitted it. */
export interface Submission {
  readonly entry: Uint8Array;
  /** Present only if decoding `entry` would give an equal command. */
  readonly logged: LoggedCommand | undefined;
  /** Set when the entry is applied. Its objects are those of a row, and must not be changed. */
  reply: CommandResult | undefined;
}

/** The log entries that this member has made of commands, recognized by their very buffers. */
export class SubmittedCommands {
  readonly #submissions = new WeakMap<Uint8Array, Submission>();

  /**
   * `argsText` is the JSON from which the arguments were decoded, if there is one. The main thread
   * then neither encodes them for the log nor decodes them for the apply.
   */
  add(logged: LoggedCommand, argsText?: string): Submission {
    const submission = submissionOf(logged, argsText);
    this.#submissions.set(submission.entry, submission);
    return submission;
  }

  /** `message` is that of the request. The log may give the apply a copy of those bytes. */
  find(message: Uint8Array): Submission | undefined {
    return this.#submissions.get(message);
  }
}

function submissionOf(logged: LoggedCommand, argsText: string | undefined): Submission {
  if (argsText === undefined) {
    return { entry: encodeJson(logged), logged: undefined, reply: undefined };
  }
  const head = JSON.stringify({ ...logged, args: undefined });
  return {
    entry: Buffer.from(`${head.slice(0, -1)},"args":${argsText}}`),
    // Only JSON itself says what remains of a prepared value.
    logged: logged.prepared === undefined ? logged : undefined,
    reply: undefined,
  };
}
