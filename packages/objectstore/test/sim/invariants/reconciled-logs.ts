/** A start makes the copies of a node's metadata equal, and loses no log entry by that (O-86). */
import { crc32c } from 'kontiki/internal';
import { SimFolder, type SimInode } from 'kontiki/internal/simulator';
import { UPDATE_FOLDER } from '#src/mirror/trees.js';
import type { Observer, Removal } from '../observer.js';
import type { Run } from '../run.js';
import { stampedPlaces } from '../world/places.js';
import type { Volume } from '../world/volume.js';

const IN_COPY = /^(.*?)(\/(?:om|scm|datanode|s3|update)(?:\.staged)?\/.*)$/;
const SEGMENT = /^(\/[^/]+\/raft\/[^/]+)\/current\/log_/;
const HEADER_BYTES = 8;

/** As in an election, the later term wins, and then the higher index. */
type Position = readonly [term: number, index: number];

const isBefore = (a: Position, b: Position): boolean => (a[0] - b[0] || a[1] - b[1]) < 0;

/** The last intact entry of a segment, read without the store's reader. */
function endOf({ content }: SimInode): { last: Position; isTorn: boolean } {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  let at = HEADER_BYTES;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[at++] ?? 0;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  };
  const field = (tag: number): number => (bytes[at] === tag && ++at ? varint() : 0);
  for (let last: Position = [0, -1]; ; ) {
    const start = at;
    const length = varint();
    const end = at + length;
    const isWhole = length > 0 && end + 4 <= bytes.length;
    if (!isWhole || bytes.readUInt32BE(end) !== crc32c(bytes.subarray(start, end)) >>> 0) {
      return { last, isTorn: bytes.subarray(start).some((byte) => byte !== 0) };
    }
    last = [field(0x08), field(0x10)];
    at = end + 4;
  }
}

function filesIn({ tree }: Volume, path: string): (readonly [string, SimInode])[] {
  const folder = tree.find(path);
  return folder instanceof SimFolder ? [...tree.files(folder, '')] : [];
}

/** The index of the last entry in the log of a role. */
export function endOfLog(volume: Volume, folder: string): number {
  const segments = filesIn(volume, `${folder}/raft`).filter(([name]) => name.includes('/log_'));
  return Math.max(-1, ...segments.map(([, file]) => endOf(file).last[1]));
}

/** Whether a file goes because its copy takes the files of the best one. */
export function isBeingReconciled({ volume, path }: Removal): boolean {
  const [, place] = IN_COPY.exec(path) ?? [];
  return place !== undefined && volume.tree.find(`${place}/${UPDATE_FOLDER}`) !== undefined;
}

/** The segments of a group in all copies, and those that wait to take their place in this one. */
function segmentsOf({ machine, volume }: Removal, place: string, group: string): SimInode[] {
  const copies = [{ volume, path: place }, ...stampedPlaces(machine)];
  const stored = copies
    .flatMap((copy) => filesIn(copy.volume, `${copy.path}${group}/current`))
    .flatMap(([name, file]) => (name.startsWith('/log_') ? file : []));
  const waiting = new Map(filesIn(volume, `${place}/${UPDATE_FOLDER}`));
  const plan = Buffer.from(waiting.get('/plan')?.content ?? []).toString();
  const names: string[] = JSON.parse(/"files":(\[.*?\])/.exec(plan)?.[1] ?? '[]');
  const isOfGroup = (name: string): boolean => SEGMENT.exec(name)?.[1] === group;
  return [
    ...stored,
    ...names.flatMap((name, n) => (isOfGroup(name) && waiting.get(`/${n}`)) || []),
  ];
}

export function reconciledLogs(run: Run): Observer {
  return {
    onRemoval(removal) {
      const { machine, volume, path, file } = removal;
      const [, place = '', name = ''] = IN_COPY.exec(path) ?? [];
      const [, group] = SEGMENT.exec(name) ?? [];
      if (group === undefined || !isBeingReconciled(removal)) return;
      const { last, isTorn } = endOf(file);
      // An intact log wins over a broken one, whose further entries no reply has relied on.
      if (last[1] < 0 || isTorn || volume.hasLostMetadata || machine.isDoomed) return;
      run.reach('reconciled log checked');
      const others = segmentsOf(removal, place, group).filter((other) => other !== file);
      if (others.some((other) => !isBefore(endOf(other).last, last))) return;
      const what = `${machine.host} removes ${volume.name}${path}`;
      run.fail('metadata copies', `${what}, and no other copy has come to its entry ${last[1]}`);
    },
  };
}
