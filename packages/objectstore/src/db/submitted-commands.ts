import { decodeJson, encodeJson } from '../rpc/control/control-protocol.js';
import type { LoggedCommand } from './executor.js';

/** The log entries that this member has made of commands, recognized by their very buffers. */
export class SubmittedCommands {
  /** An entry has its command here only if decoding the entry would give an equal one. */
  readonly #commands = new WeakMap<Uint8Array, LoggedCommand | undefined>();

  /**
   * `argsText` is the JSON from which the arguments were decoded, if there is one. The main thread
   * then neither encodes them for the log nor decodes them for the apply.
   */
  encode(logged: LoggedCommand, argsText?: string): Uint8Array {
    if (argsText === undefined) {
      const entry = encodeJson(logged);
      this.#commands.set(entry, undefined);
      return entry;
    }
    const head = JSON.stringify({ ...logged, args: undefined });
    const entry = Buffer.from(`${head.slice(0, -1)},"args":${argsText}}`);
    this.#commands.set(entry, { ...JSON.parse(head), args: logged.args });
    return entry;
  }

  has(entry: Uint8Array): boolean {
    return this.#commands.has(entry);
  }

  /** The command of any entry, as every member reads it. */
  decode(entry: Uint8Array): LoggedCommand {
    return this.#commands.get(entry) ?? (decodeJson(entry) as LoggedCommand);
  }
}
