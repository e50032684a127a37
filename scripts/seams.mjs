/**
 * Checks that the object store can be simulated: its sources take the clock, timers, randomness,
 * files, sockets and threads from what they are given, and never from Node itself. They declare the
 * sizes of their pages and batches with `loopSize`.
 *
 *   node scripts/seams.mjs [ROOT]
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles, report, rootArgument } from './lib/files.mjs';
import { isGenerated, isTestFile, STORE_SOURCE } from './lib/layers.mjs';

const MODULES = 'fs|net|tls|dns|os|http|https|http2|timers|worker_threads|child_process|perf_hooks';

/** An import of types, or only of the functions that parse an address. */
const HARMLESS = String.raw`type |\{(?: (?:isIP\w*|BlockList),?)+ \}`;

const FORBIDDEN = [
  new RegExp(`^import (?!${HARMLESS})[^;]*? from 'node:(${MODULES})(/promises)?'`, 'gm'),
  /^import (?!type )[^;]*?\b(random[A-Z]\w+)[^;]*? from 'node:crypto'/gm,
  /(?<![.\w])(setTimeout|setInterval|setImmediate|nodeRuntime|nodeFileSystem)\(/g,
  /\b(machineFileSystem|machinePlatform|new GrpcTransport)\(/g,
  /\b(Date\.now|performance\.now|Math\.random|AbortSignal\.timeout|process\.hrtime)\b/g,
  /\bnew Date\(\)/g,
];

/** The code that chooses or implements the real thing, and that which is not simulated. */
const EXEMPT = [
  /^(cli|testing|ozone|console|minio)\//,
  /^common\/release\.ts$/,
  /^node\/(platform|embedded|front-ends\/(monitoring|waiting-probes))\.ts$/,
  /^node\/(ports|audit\/sinks|post-json|provider-io|outgoing\/(outgoing|authorities))\.ts$/,
  /^node\/startup\/(folder-looks|mounts|mount-notes)\.ts$/,
  /^node\/gateway\/(machine-threads|thread-main)\.ts$/,
  /^datanode\/threads\/(machine-checksums|checksum-main)\.ts$/,
  /^rpc\/(devices|file-system|pinned-folder|transport)\.ts$/,
  /^s3\/http\/(server|acceptor)\.ts$/,
  /^db\/(storage|engine\/(?!types).*)\.ts$/,
  /^db\/host\/(host-main|launcher|launcher-main|machine-hosts|spawn)\.ts$/,
  /^s3\/admin\/argon2\.ts$/,
  /^site\/targets\/s3-connection\.ts$/,
];

/** The public entry points, which pass the real thing on. */
const ENTRY_POINTS = new Set([
  'client/object-store.ts: nodeRuntime(',
  'node/store-node.ts: machinePlatform(',
  'om/definition.ts: nodeRuntime(',
]);

const SIZES = 'PAGE_(?:ROWS|BLOCKS|SIZE)|STEP_ROWS|_BATCH|S_PER_(?:PAGE|CALL|TICK|READ|ROW)';
/** A name with `MAX_` is a limit that callers see, unless it has a small value too. */
const PLAIN_SIZE = new RegExp(String.raw`\bconst ((?!MAX_)\w*(?:${SIZES})) = \d`, 'g');

function problemsOf(path, text) {
  const name = path.slice(STORE_SOURCE.length + 1);
  if (EXEMPT.some((pattern) => pattern.test(name))) return [];
  const at = ({ index }) => `${path}:${text.slice(0, index).split('\n').length}`;
  const uses = FORBIDDEN.flatMap((pattern) => [...text.matchAll(pattern)])
    .filter(([found]) => !ENTRY_POINTS.has(`${name}: ${found}`))
    .map((use) => `${at(use)}: ${use[1] ?? use[0]} cannot be simulated; use what is injected`);
  const sizes = [...text.matchAll(PLAIN_SIZE)].map(
    (size) => `${at(size)}: no simulated run reaches ${size[1]}; declare it with loopSize`,
  );
  return [...uses, ...sizes];
}

const root = rootArgument();
const files = listFiles(root, STORE_SOURCE).filter(
  (path) => path.endsWith('.ts') && !isTestFile(path) && !isGenerated(path),
);
report(
  'seams',
  files.flatMap((path) => problemsOf(path, readFileSync(join(root, path), 'utf8'))),
  `${files.length} files of the object store`,
);
