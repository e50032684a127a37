/** Code that is fed with hostile input, and what must hold for it. */
export interface FuzzTarget {
  readonly name: string;
  /** Valid inputs to start from: recorded ones where there are any. */
  readonly seeds: readonly Uint8Array[];
  /** Pieces that mean something to the code. */
  readonly words?: readonly (string | Uint8Array)[];
  /** Longest input; 4 KiB when absent. */
  readonly sizeMaxBytes?: number;
  /** Starts what it needs; gives more seeds. */
  open?(): Promise<readonly Uint8Array[]>;
  close?(): Promise<void>;
  /**
   * Feeds one input. What it throws or rejects with is a finding: errors that the code is allowed
   * to raise are caught here.
   */
  run(input: Uint8Array): void | Promise<void>;
}

type ErrorClass = abstract new (...args: never[]) => Error;

/**
 * The result, or undefined when the code refuses its input with an error that it may raise. All
 * others are thrown on.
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

/** The text of an input; what is no UTF-8 is read byte by byte. */
export function textOf(input: Uint8Array): string {
  const buffer = Buffer.from(input);
  const text = buffer.toString('utf8');
  return text.includes('\uFFFD') ? buffer.toString('latin1') : text;
}
