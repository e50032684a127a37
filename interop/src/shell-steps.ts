/** A command that a shell is given. */
export interface Step {
  readonly title: string;
  /** `@m1` stands for the address of m1, `@all` for those of all members. */
  readonly args: readonly string[];
  /** The leader afterwards, if that is known. */
  readonly leader?: string;
}

export const STEPS: readonly Step[] = [
  {
    title: 'election transfer',
    args: ['election', 'transfer', '-address', '@m0', '-peers', '@all'],
    leader: 'm0',
  },
  { title: 'group info', args: ['group', 'info', '-peers', '@all'] },
  { title: 'group list', args: ['group', 'list', '-peerId', 'm1', '-peers', '@all'] },
  {
    title: 'group list with an address that is no id',
    args: ['group', 'list', '-serverAddress', '@m1', '-peers', '@all'],
  },
  { title: 'group info without peers', args: ['group', 'info'] },
  {
    title: 'group info of an unknown group',
    args: ['group', 'info', '-peers', '@all', '-groupid', '11111111-2222-4333-8444-555555555555'],
  },
  {
    title: 'election transfer to nobody',
    args: ['election', 'transfer', '-address', 'localhost:1', '-peers', '@all'],
  },
  {
    title: 'election pause',
    args: ['election', 'pause', '-address', '@m1', '-peers', '@all'],
  },
  {
    title: 'election resume',
    args: ['election', 'resume', '-address', '@m1', '-peers', '@all'],
  },
  {
    title: 'peer setPriority',
    args: [
      'peer',
      'setPriority',
      '-peers',
      '@all',
      '-addressPriority',
      '@m0|2',
      '-addressPriority',
      '@m1|1',
    ],
    leader: 'm0',
  },
  {
    title: 'election transfer to a lower priority',
    args: ['election', 'transfer', '-address', '@m1', '-peers', '@all', '-timeout', '10'],
    leader: 'm1',
  },
  {
    title: 'snapshot create',
    args: ['snapshot', 'create', '-peers', '@all', '-peerId', 'm2'],
  },
  {
    title: 'peer add',
    args: ['peer', 'add', '-peers', '@all', '-address', '@n0', '-peerId', 'n0'],
  },
  {
    title: 'peer remove',
    args: ['peer', 'remove', '-peers', '@all', '-peerId', 'n0'],
  },
  { title: 'group info after all that', args: ['group', 'info', '-peers', '@all'] },
];

/** Runs last, because the leader after it is unknown. */
export const LAST_STEP: Step = {
  title: 'election stepDown',
  args: ['election', 'stepDown', '-peers', '@all'],
};

/** Steps that never contact a server. */
export const WORDS: readonly Step[] = [
  { title: 'no words', args: [] },
  { title: 'an unknown command', args: ['volume'] },
  { title: 'no sub-command', args: ['election'] },
  { title: 'an unknown sub-command', args: ['election', 'win'] },
  { title: 'two options missing', args: ['election', 'pause'] },
  { title: 'an unknown option', args: ['group', 'info', '-peers', '@all', '-verbose'] },
  { title: 'an option without its value', args: ['group', 'info', '-peers'] },
  { title: 'a choice not made', args: ['group', 'list', '-peers', '@all'] },
  {
    title: 'a choice made twice',
    args: ['group', 'list', '-peers', '@all', '-peerId', 'm1', '-serverAddress', '@m1'],
  },
  { title: 'an address without a port', args: ['group', 'info', '-peers', 'localhost'] },
  {
    title: 'priority in the wrong form',
    args: ['peer', 'setPriority', '-peers', '@all', '-addressPriority', '@m0'],
  },
  { title: 'peer add without names', args: ['peer', 'add', '-peers', '@all'] },
  { title: 'peer remove without names', args: ['peer', 'remove', '-peers', '@all'] },
  {
    title: 'local raftMetaConf',
    args: ['local', 'raftMetaConf', '-peers', 'a|localhost:1,localhost:2', '-path', '@conf'],
  },
  {
    title: 'local raftMetaConf with an address twice',
    args: ['local', 'raftMetaConf', '-peers', 'a|localhost:1,localhost:1', '-path', '@conf'],
  },
  {
    title: 'local raftMetaConf with an id twice',
    args: ['local', 'raftMetaConf', '-peers', 'a|localhost:1,a|localhost:2', '-path', '@conf'],
  },
  {
    title: 'local raftMetaConf with bars',
    args: ['local', 'raftMetaConf', '-peers', 'a|b|localhost:1', '-path', '@conf'],
  },
  {
    title: 'local raftMetaConf of nothing',
    args: ['local', 'raftMetaConf', '-peers', '', '-path', ''],
  },
];

const MEMBERS = ['--peers', '@members'];
const ONCE = ['--interval', '1', '--rounds', '1'];
const SHORTLY = ['--seconds', '1', '--in-flight', '2', '--raftGroup', '@group'];

/**
 * Kontiki's commands beyond the Ratis shell, run while a client writes. `@members` stands for the
 * members with their ids.
 */
export const TOOLS: readonly Step[] = [
  { title: 'status', args: ['status', ...MEMBERS] },
  { title: 'status --json', args: ['status', '--json', ...MEMBERS] },
  { title: 'top', args: ['top', ...ONCE, ...MEMBERS] },
  { title: 'top --json', args: ['top', '--json', ...ONCE, ...MEMBERS] },
  { title: 'doctor', args: ['doctor', ...MEMBERS] },
  { title: 'doctor --json', args: ['doctor', '--json', ...MEMBERS] },
  { title: 'bench', args: ['bench', ...SHORTLY, ...MEMBERS] },
  { title: 'bench --read --json', args: ['bench', '--read', '--json', ...SHORTLY, ...MEMBERS] },
];
