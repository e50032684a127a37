export { CrashPoint, type CrashPointOptions } from './crash-point.js';
export { Disk } from './disk.js';
export type { DiskFilter, DiskInterceptor, DiskOperation, DiskUse } from './disk-rules.js';
export { type Disturbance, type OneOf, together } from './disturbance.js';
export { Links } from './links.js';
export type { CallFilter, Message, MessageFilter, MessageKind, MessagePhase } from './messages.js';
export type { Interceptor, MessageVerdict } from './rules.js';
