/** How far a replicated database has come. */
import { residentTable } from './types.js';

/** The last entry whose changes the database has. */
export const APPLIED = residentTable<{ term: number; index: number }>('_applied');
/** The period under which the results of commands are stored. */
export const PERIOD = residentTable<{ number: number; startedMs: number }>('_period');
