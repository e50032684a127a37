/** A problem that `status` reports. */
export interface Finding {
  readonly severity: 'error' | 'warning';
  readonly what: string;
  readonly next: string;
}

export const error = (what: string, next: string): Finding => ({ severity: 'error', what, next });

export function warning(what: string, next: string): Finding {
  return { severity: 'warning', what, next };
}
