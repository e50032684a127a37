import type { MemberReport } from '../../protocol/member-report.js';
import { MemberReportProtoSchema } from '../gen/ratis/common/server_pb.js';
import { parseMessage, serialize } from './message.js';
import { toInteger, toUint64 } from './numbers.js';

export function encodeMemberReport(report: MemberReport): Uint8Array {
  const { verdict, round, digest, wantedEntries = 0, ...rest } = report;
  return serialize(MemberReportProtoSchema, {
    ...rest,
    ...(verdict && { verdict: { ...verdict, index: toUint64(verdict.index) } }),
    ...(round && { round: { ...round, index: toUint64(round.index) } }),
    ...(digest && { digest }),
    wantedEntries: toUint64(wantedEntries),
  });
}

/** Throws MalformedMessageError, NumberOutOfRangeException. */
export function decodeMemberReport(bytes: Uint8Array): MemberReport {
  const { verdict, round, wantedEntries, ...rest } = parseMessage(MemberReportProtoSchema, bytes);
  return {
    ...rest,
    verdict: verdict && { ...verdict, index: toInteger(verdict.index) },
    round: round && { ...round, index: toInteger(round.index) },
    wantedEntries: toInteger(wantedEntries),
  };
}
