/** The spellings of MinIO's command line that differ from ours. */

/** Go takes a long flag with one dash too. */
const ONE_DASH = /^-(address|console-address|certs-dir|config-dir|quiet|anonymous|json)(=|$)/;

/** Drops a leading `minio`, after which flags may stand before `server`. */
export function withoutMinio(args: readonly string[]): readonly string[] {
  const words = args[0] === 'minio' ? args.slice(1) : args;
  const at = words.indexOf('server');
  const isServer = at === 0 || (at > 0 && args[0] === 'minio' && words[0]?.startsWith('-'));
  if (!isServer) return words;
  const others = words.toSpliced(at, 1).map((word) => (ONE_DASH.test(word) ? `-${word}` : word));
  return ['server', ...others];
}
