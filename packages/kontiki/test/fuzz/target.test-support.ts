/** Code that is fed with hostile input, and what must hold for it. */
export interface FuzzTarget {
  readonly name: string;
  /** Valid inputs to start from: recorded ones where there are any. */
  readonly seeds: readonly Uint8Array[];
  /** A dictionary of tokens that are meaningful to the code. */
  readonly words?: readonly (string | Uint8Array)[];
  /** The maximum input size. Default: 4 KiB. */
  readonly sizeMaxBytes?: number;
  /** Sets up the target and returns additional seeds. */
  open?(): Promise<readonly Uint8Array[]>;
  close?(): Promise<void>;
  /**
   * Runs one input. Any throw or rejection is a finding, so permitted errors must be caught here.
   */
  run(input: Uint8Array): void | Promise<void>;
}

type ErrorClass = abstract new (...args: never[]) => Error;

/**
 * The result, or undefined if the code rejects its input with a permitted error. Other errors are
 * rethrown.
 */
export function orRefused<T>(code: () => T, ...allowed: readonly ErrorClass[]): T | undefined {
  try {
    return code();
  } catch (error) {
    if (allowed.some((one) => error instanceof one)) return undefined;
    throw error;
  }
}

export function textBytes(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, 'utf8'));
}

/** Decodes an input as text; invalid UTF-8 is decoded byte by byte. */
export function textOf(input: Uint8Array): string {
  const buffer = Buffer.from(input);
  const text = buffer.toString('utf8');
  return text.includes('\uFFFD') ? buffer.toString('latin1') : text;
}
