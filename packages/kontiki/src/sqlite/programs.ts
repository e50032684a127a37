/**
 * The programs of SQLite's threads and processes, each as one text with all that it imports. So
 * they need no file beside this module, and work in any bundle. The build fills them in
 * (`scripts/lib/programs.mjs`).
 */

/** `worker-main.ts` */
export const THREAD_PROGRAM: string = '';

/** `reader-main.ts` */
export const READER_PROGRAM: string = '';
