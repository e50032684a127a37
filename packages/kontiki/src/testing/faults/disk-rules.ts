import { isOneOf, type OneOf } from './disturbance.js';

/** A kind of file system operation; `sync` includes `datasync`. */
export type DiskOperation =
  | 'open'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate'
  | 'allocate'
  | 'rename'
  | 'unlink'
  | 'mkdir'
  | 'removeTree'
  | 'syncDirectory'
  | 'list'
  | 'stat'
  | 'freeBytes'
  | 'lock';

/** One disk operation. */
export interface DiskUse {
  readonly operation: DiskOperation;
  readonly path: string;
  /** Whether the operation changes something or makes a change durable. */
  readonly isChange: boolean;
  /** The number of bytes to write or allocate; 0 for other operations. */
  readonly sizeBytes: number;
}

/** Selects the operations that a fault applies to. An absent field matches everything. */
export interface DiskFilter {
  readonly operation?: OneOf<DiskOperation>;
  /** A substring of the path, a pattern, or a predicate. */
  readonly path?: string | RegExp | ((path: string) => boolean);
  /** Matches only operations that change something. */
  readonly changesOnly?: boolean;
}

/** Called and awaited before each operation. If it throws, the operation fails with that error. */
export type DiskInterceptor = (use: DiskUse) => Promise<void> | void;

/** One injected disk fault. */
export type DiskRule =
  | { readonly action: 'hold'; readonly filter: DiskFilter }
  | { readonly action: 'delay'; readonly filter: DiskFilter; readonly delayMs: number }
  | {
      readonly action: 'intercept';
      readonly filter: DiskFilter;
      readonly interceptor: DiskInterceptor;
    };

/** Whether a filter matches an operation. */
export function appliesTo({ operation, path, changesOnly }: DiskFilter, use: DiskUse): boolean {
  if (changesOnly === true && !use.isChange) return false;
  if (!isOneOf(use.operation, operation)) return false;
  if (path === undefined) return true;
  if (typeof path === 'string') return use.path.includes(path);
  return path instanceof RegExp ? path.test(use.path) : path(use.path);
}

/** Creates an error shaped like a Node.js system error. */
export function systemError(code: string, use: Pick<DiskUse, 'operation' | 'path'>): Error {
  const text = `${code}: ${use.operation} '${use.path}' (injected by a test)`;
  return Object.assign(new Error(text), { code, path: use.path });
}
