import { isOneOf, type OneOf } from './disturbance.js';

/** What is done with files and folders; `sync` is `datasync`, too. */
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

/** One use of a disk. */
export interface DiskUse {
  readonly operation: DiskOperation;
  readonly path: string;
  /** It changes something, or makes a change durable. */
  readonly isChange: boolean;
  /** To be written or allocated; 0 for other operations. */
  readonly sizeBytes: number;
}

/** Which uses a disturbance is for; what is absent stands for all. */
export interface DiskFilter {
  readonly operation?: OneOf<DiskOperation>;
  /** A part of the path, a pattern, or a function of it. */
  readonly path?: string | RegExp | ((path: string) => boolean);
  /** Only what changes something. */
  readonly changesOnly?: boolean;
}

/** Is called before each use, which waits for it. What it throws is what the use fails with. */
export type DiskInterceptor = (use: DiskUse) => Promise<void> | void;

/** One disturbance of a disk. */
export type DiskRule =
  | { readonly action: 'hold'; readonly filter: DiskFilter }
  | { readonly action: 'delay'; readonly filter: DiskFilter; readonly delayMs: number }
  | {
      readonly action: 'intercept';
      readonly filter: DiskFilter;
      readonly interceptor: DiskInterceptor;
    };

/** Whether a filter is for a use. */
export function appliesTo({ operation, path, changesOnly }: DiskFilter, use: DiskUse): boolean {
  if (changesOnly === true && !use.isChange) return false;
  if (!isOneOf(use.operation, operation)) return false;
  if (path === undefined) return true;
  if (typeof path === 'string') return use.path.includes(path);
  return path instanceof RegExp ? path.test(use.path) : path(use.path);
}

/** An error as the system gives it. */
export function systemError(code: string, use: Pick<DiskUse, 'operation' | 'path'>): Error {
  const text = `${code}: ${use.operation} '${use.path}' (disturbed by a test)`;
  return Object.assign(new Error(text), { code, path: use.path });
}
