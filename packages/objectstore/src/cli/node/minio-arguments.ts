/** The spellings of MinIO's command line that differ from ours. */

/** MinIO's flags that tune its connections, its memory and its log files. Each takes a value. */
export const TUNING_FLAGS: readonly string[] = `shutdown-timeout idle-timeout read-header-timeout
  conn-read-deadline conn-write-deadline conn-user-timeout dns-cache-ttl max-idle-conns-per-host
  memlimit send-buf-size recv-buf-size log-dir log-size log-prefix`.split(/\s+/);

/** Go takes a long flag with one dash too. */
const ONE_DASH = new RegExp(
  `^-((console-)?address|(certs|config)-dir|quiet|anonymous|json|${TUNING_FLAGS.join('|')})(=|$)`,
);

/** Drops a leading `minio`, after which flags may stand before `server`. */
export function withoutMinio(args: readonly string[]): readonly string[] {
  const words = args[0] === 'minio' ? args.slice(1) : args;
  const at = words.indexOf('server');
  const isServer = at === 0 || (at > 0 && args[0] === 'minio' && words[0]?.startsWith('-'));
  if (!isServer) return words;
  const others = words.toSpliced(at, 1).map((word) => (ONE_DASH.test(word) ? `-${word}` : word));
  return ['server', ...others];
}
