/**
 * For commands that are built on Kontiki: the same TLS options, signals and error lines as the
 * `kontiki` command has.
 *
 * @module kontiki/cli
 */
export { badArgument, CliError, ExitCode, lineOf } from './cli-error.js';
export { endProcess } from './end-process.js';
export { watchNpx } from './launcher.js';
export { parseMembers } from './members.js';
export { tuneServerProcess } from './process-tuning.js';
export { renewCertificates, watchCertificates } from './renew-certificates.js';
export { onStopSignal } from './stop-signals.js';
export { TLS_FILE_OPTIONS, type TlsFiles, tlsOf, variableOf } from './tls-files.js';
