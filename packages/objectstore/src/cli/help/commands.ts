/** The groups of the commands, and the examples and notes of each. */
import type { HelpGroup } from 'kontiki/internal';

export const NAME = 'kontiki-objectstore';

export const COMMAND_GROUPS: readonly HelpGroup[] = [
  {
    title: 'Run a store',
    names: ['start', 'server', 'demo', 'import-minio'],
    example: `${NAME} start --bucket photos`,
  },
  {
    title: 'Buckets and objects',
    names: ['mb', 'rb', 'ls', 'put', 'get', 'rm', 'snapshot'],
    example: `${NAME} put cat.jpg photos/2026/`,
  },
  {
    title: 'Access and events',
    names: [
      'key',
      'user',
      'group',
      'named-policy',
      'idp',
      'policy',
      'explain',
      'declare',
      'webhook',
    ],
    example: `${NAME} key create --bucket photos --read-only`,
  },
  {
    title: 'Check the store',
    names: ['status', 'audit', 'safe-to-stop', 'fsck', 'scrub'],
    example: `${NAME} status --node host1:9854`,
  },
  {
    title: 'Change nodes and disks',
    names: ['node', 'disk', 'redundancy', 'replicas', 'accept-clock'],
    example: `${NAME} node pause host2:9854 --for 2h`,
  },
  {
    title: 'Back up and recover',
    names: ['site', 'backup', 'freeze', 'unfreeze', 'restore', 'recover', 'declare-lost'],
    example: `${NAME} backup store.backup`,
  },
  {
    title: 'Help',
    names: ['help'],
    example: `${NAME} help start`,
  },
];

const COPY = 'https://s3.example/vault --key-file copy.key';
const DISKS = '--disk /mnt/a/store --disk /mnt/b/store';

/** What follows the words of each command in its examples. */
const ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  start: ['', '--dir /var/lib/store --bucket photos'],
  server: ['./data', "'/data{1...4}' --console-address :9001"],
  demo: ['', '--coded --console'],
  'import-minio': ['/mnt/minio --dry-run', "'/mnt/minio{1...4}'", '/mnt/minio --verify'],
  audit: ['photos/2026/cat.jpg --deletions', '--user alice'],
  mb: ['photos', 'archive --redundancy rs-2-1'],
  rb: ['photos'],
  ls: ['', 'photos/2026/ --recursive'],
  put: ['cat.jpg photos/2026/', './album photos/album --recursive'],
  get: ['photos/2026/cat.jpg', 'photos/album ./album --recursive'],
  rm: ['photos/2026/cat.jpg', 'photos/album --recursive'],
  'snapshot create': ['photos before-cleanup'],
  'snapshot list': ['photos'],
  'snapshot diff': ['photos before-cleanup'],
  'snapshot restore': ['photos/2026/ before-cleanup --yes'],
  'snapshot delete': ['photos before-cleanup --yes'],
  'snapshot schedule': ['photos --every 1h --keep 48'],
  'key create': ['--bucket photos --read-only', 'alice --id alice --secret-file secret.txt'],
  'key list': [''],
  'key show': ['alice'],
  'key revoke': ['alice'],
  'key groups': [''],
  'key policies': [''],
  'user list': [''],
  'user set': ['alice --secret-file secret.txt --policies readwrite', 'alice --disable'],
  'user remove': ['alice'],
  'group list': [''],
  'group set': ['readers --policies readonly'],
  'group remove': ['readers'],
  'named-policy list': [''],
  'named-policy set': ['uploads uploads.json'],
  'named-policy remove': ['uploads'],
  'idp list': [''],
  'idp explain': ['token.txt --role deploy'],
  'idp accept-issuer': ['staff https://login.example/realms/staff'],
  'idp remove': ['deploy'],
  'policy show': ['photos'],
  'policy set': ['photos download', 'photos policy.json'],
  'policy remove': ['photos'],
  explain: ['anonymous s3:GetObject photos/2026/cat.jpg'],
  declare: ['store.yaml'],
  'webhook add': ['thumbnails http://127.0.0.1:8080/events'],
  'webhook list': [''],
  'webhook backlog': ['thumbnails --failed'],
  'webhook drop': ['thumbnails photos/2026/ --yes'],
  'webhook remove': ['thumbnails'],
  status: ['', '--json'],
  'safe-to-stop': ['host2:9854 --wait 600'],
  fsck: ['', '--repair'],
  scrub: ['--wait', 'host2:9854 --status'],
  'node decommission': ['host2:9854'],
  'node recommission': ['host2:9854'],
  'node remove': ['host2:9854'],
  'node pause': ['host2:9854 --for 2h'],
  'node resume': ['host2:9854'],
  'disk empty': ['host2:9854 /mnt/a/store --wait'],
  'disk write-off': ['host2:9854 /mnt/a/store'],
  redundancy: ['', 'rs-2-1', 'replicas --bucket hot'],
  replicas: ['3'],
  'accept-clock': [''],
  'site set': [
    `${COPY} --credentials-file target.txt --lock`,
    '/mnt/usb/copy --key-file copy.key --keep 30d --except cache',
  ],
  'site sync': ['', '--hand-over'],
  'site remove': [''],
  'site points': ['/mnt/usb/copy --key-file copy.key'],
  'site verify': ['/mnt/usb/copy --key-file copy.key --bytes'],
  'site get': ['/mnt/usb/copy photos/2026/ ./saved --key-file copy.key'],
  'site follow': ['/mnt/usb/copy --key-file copy.key --at 2026-05-04T13:59:00Z'],
  'site promote': ['', '--detach'],
  backup: ['', 'store.backup'],
  freeze: [''],
  unfreeze: [''],
  restore: [`--dir /var/lib/store ${DISKS}`, '--dir /var/lib/store --from store.backup --yes'],
  recover: [`--dir /var/lib/store ${DISKS} --yes`],
  'declare-lost': [`${DISKS} --disk /mnt/c/store --disk /mnt/d/store`],
};

/** Whole command lines, by the words of their command. */
export const EXAMPLES: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  Object.entries(ARGUMENTS).map(([words, all]) => [
    words,
    all.map((rest) => `${NAME} ${words} ${rest}`.trimEnd()),
  ]),
);

/** A paragraph for the end of a command's help. */
export const NOTES: Readonly<Record<string, string>> = {
  start:
    '`KONTIKI_ACCESS_KEY` and `KONTIKI_SECRET_KEY` preset the access key of the administrator, ' +
    'as do `MINIO_ROOT_USER` and `MINIO_ROOT_PASSWORD`. `KONTIKI_MASTER_KEY` holds the content ' +
    'of `--master-key-file`.',
  server:
    '`MINIO_ROOT_USER` and `MINIO_ROOT_PASSWORD` preset the access key of the administrator. ' +
    'For several nodes use `start`.',
  'import-minio':
    'If MinIO has encrypted its users, set `MINIO_KMS_SECRET_KEY`, or `MINIO_ROOT_USER` and ' +
    '`MINIO_ROOT_PASSWORD`, as it had them. With `KONTIKI_IMPORT_MINIO=on`, `server` imports the ' +
    'volume that it is given at its first start.',
  status:
    "It shows nodes, leaders, space and repairs, each member's lag in log entries, clock and " +
    'release, and each problem with its next step. It asks every node about its disks, its clock ' +
    'and the ports of its peers. It reads no blocks, so corruption shows only after a read, a ' +
    '`scrub` or `fsck` has found it.',
  'safe-to-stop':
    'It reads no blocks. Run `fsck` before you wipe several nodes one by one. It asks only the ' +
    'cluster that answered first, so run it again if the store was replaced meanwhile.',
  'node remove':
    'It is refused if a key cannot be read without the node. Until `status` offers the removal, ' +
    'that check takes as long as `fsck --quick`.',
  fsck:
    'It finds missing, corrupt and leaked blocks, and names the first 100,000 keys that are ' +
    'lost. It may run under load, and changes nothing without `--repair`.',
  'disk write-off':
    'It acts at once, and deletes nothing. Afterwards leave out that `--disk`, unless a new disk ' +
    'is at its path.',
  'site set':
    'A flag that is left out keeps its earlier value. The credentials must be given again for ' +
    'another host. A folder must exist, at the same path on every member of the OM.',
  'site follow':
    'It ends when the first point is applied, and the store goes on if you interrupt it. The ' +
    "store's own access keys are replaced by those of the copy.",
  backup:
    'A backup has buckets, keys, snapshots, and the access keys with their secrets. The store ' +
    'also backs itself up to its disks, by default every 15 minutes.',
  restore:
    'Stop the node first, and name all its disks. To bring back deleted keys, first look for a ' +
    'snapshot or an earlier version: `--from` undoes every change in all buckets.',
  recover: 'Stop the node first, and make sure that the other members are stopped or gone.',
  'declare-lost': 'Name the folders as the node has them. It may be stopped, or go on waiting.',
};
