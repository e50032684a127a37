import type { NamePatterns } from './name-patterns.js';

/** The role that a caller asks for, which follows from the service that it calls. */
export type AccessRole = 'peer' | 'client' | 'administrator';

/**
 * The certificate names that may take each role. Read on every call, so it can change at run time.
 * Undefined admits, among callers that must present a certificate, those whose certificate allows
 * server authentication: every real peer has one, while applications often get client-only ones.
 */
export type AccessRules = Readonly<Record<AccessRole, NamePatterns | undefined>>;
