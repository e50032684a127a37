/** The method by which a state machine learns of writes before their turn, to read ahead. */
export const PREVIEW = Symbol('preview');

export interface Previewing {
  /** The entry may never be committed, and an entry may be applied without this call. */
  [PREVIEW]?(logData: Uint8Array): void;
}
