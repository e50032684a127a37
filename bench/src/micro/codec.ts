import {
  createStateMachineEntry,
  decodeAppendEntriesRequest,
  encodeAppendEntriesRequest,
} from 'kontiki/internal';
import { bestRate, type MicroMeasurement } from './measurement.js';

const ENTRIES = 64;
const VALUE_BYTES = 128;
const REPEATS = 50;

/** Messages of many small entries, as a loaded leader sends them. */
export function measureCodec(durationMs: number): MicroMeasurement[] {
  const id = new Uint8Array(16).fill(7);
  const logData = new Uint8Array(VALUE_BYTES).fill(0x5a);
  const entries = Array.from({ length: ENTRIES }, (_, i) =>
    createStateMachineEntry({
      ...{ term: 3, index: 1_000_000 + i, logData, data: undefined, type: 0 },
      ...{ clientId: id, callId: 5_000 + i },
    }),
  );
  const header = {
    ...{ requestorId: 'n0', replyId: 'n1', raftGroupId: id, callId: 9, leaderTerm: 3 },
    ...{ previousTerm: 3, previousIndex: 999_999, leaderCommit: 999_990 },
    ...{ initializing: false, commitInfos: [], spanContext: undefined },
  };
  const message = Buffer.concat(encodeAppendEntriesRequest(header, entries));
  const many = (once: () => void) => () => {
    for (let i = 0; i < REPEATS; i++) once();
    return REPEATS * ENTRIES;
  };
  const encode = many(() => encodeAppendEntriesRequest(header, entries));
  const decode = many(() => decodeAppendEntriesRequest(message));
  return [
    { name: 'encode', unit: 'entries/s', value: bestRate(durationMs, encode) },
    { name: 'decode', unit: 'entries/s', value: bestRate(durationMs, decode) },
  ];
}
