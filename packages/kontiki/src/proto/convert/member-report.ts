import type { MemberReport } from '../../protocol/member-report.js';
import { MemberReportProtoSchema } from '../gen/ratis/common/server_pb.js';
import { parseMessage, serialize } from './message.js';
import { toInteger, toUint64 } from './numbers.js';

function encodeIndex<T extends { readonly index: number }>(one: T) {
  return { ...one, index: toUint64(one.index) };
}

function decodeIndex<T extends { readonly index: bigint }>(one: T) {
  return { ...one, index: toInteger(one.index) };
}

export function encodeMemberReport(report: MemberReport): Uint8Array {
  const { verdict, round, digest, wantedEntries = 0, ...others } = report;
  const { leaderOutcomes, followerOutcomes, room, ...rest } = others;
  return serialize(MemberReportProtoSchema, {
    ...rest,
    ...(verdict && {
      verdict: { ...encodeIndex(verdict), outcomes: verdict.outcomes.map(encodeIndex) },
    }),
    ...(round && { round: encodeIndex(round) }),
    ...(digest && { digest }),
    ...(room && { room: { bytes: room.bytes, index: BigInt(room.index) } }),
    wantedEntries: toUint64(wantedEntries),
    ...(leaderOutcomes && {
      leaderOutcomes: {
        oldestIndex: toUint64(leaderOutcomes.oldestIndex),
        recheckIndex: toUint64(leaderOutcomes.recheckIndex),
        firstIndex: toUint64(leaderOutcomes.firstIndex),
        hashes: leaderOutcomes.hashes,
        askedIndices: leaderOutcomes.askedIndices.map((index) => toUint64(index)),
      },
    }),
    ...(followerOutcomes && {
      followerOutcomes: {
        ...followerOutcomes,
        nextIndex: toUint64(followerOutcomes.nextIndex),
        answers: followerOutcomes.answers.map(encodeIndex),
      },
    }),
  });
}

/** Throws MalformedMessageError, NumberOutOfRangeException. */
export function decodeMemberReport(bytes: Uint8Array): MemberReport {
  const message = parseMessage(MemberReportProtoSchema, bytes);
  const { verdict, round, room, wantedEntries, leaderOutcomes, followerOutcomes } = message;
  return {
    ...message,
    verdict: verdict && { ...decodeIndex(verdict), outcomes: verdict.outcomes.map(decodeIndex) },
    round: round && decodeIndex(round),
    room: room && { bytes: room.bytes, index: Number(room.index) },
    wantedEntries: toInteger(wantedEntries),
    leaderOutcomes: leaderOutcomes && {
      oldestIndex: toInteger(leaderOutcomes.oldestIndex),
      recheckIndex: toInteger(leaderOutcomes.recheckIndex),
      firstIndex: toInteger(leaderOutcomes.firstIndex),
      // The follower keeps them for longer than the message.
      hashes: new Uint8Array(leaderOutcomes.hashes),
      askedIndices: leaderOutcomes.askedIndices.map((index) => toInteger(index)),
    },
    followerOutcomes: followerOutcomes && {
      ...followerOutcomes,
      nextIndex: toInteger(followerOutcomes.nextIndex),
      answers: followerOutcomes.answers.map(decodeIndex),
    },
  };
}
