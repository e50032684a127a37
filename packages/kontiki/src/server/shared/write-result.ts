/** The result of a write: enough to give a retry the same reply. */
export interface WriteResult {
  readonly logIndex: number;
  /** Result of the state machine; undefined when it returned nothing or failed. */
  readonly message: Uint8Array | undefined;
  /** Set when the state machine failed the write. */
  readonly failure: { readonly causeClass: string; readonly causeMessage: string } | undefined;
}
