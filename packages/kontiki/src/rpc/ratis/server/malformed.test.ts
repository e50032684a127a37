import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeAppendEntriesRequest } from '../../../proto/wire/index.js';
import { type RpcStatus, type ServerCall, type ServerStream, StatusCode } from '../../transport.js';
import { AppendEntriesStream } from './append-entries-receiver.js';
import type { RaftServerHandler } from './handler.js';
import { RaftServerProtocolService } from './raft-server-protocol-service.js';

test('each method between servers reports a malformed request, and refuses it', () => {
  const reports: string[] = [];
  const refusals: number[] = [];
  const handler: Partial<RaftServerHandler> = {
    onMalformed: (address, error) => void reports.push(`${address} ${error.message}`),
  };
  const { unary = {}, streams = {} } = new RaftServerProtocolService(handler as RaftServerHandler)
    .definition;
  const request = new Uint8Array(20).fill(0xff);
  const peer = { remoteAddress: 'n1:7' };
  const refuse = ({ code }: RpcStatus) => void refusals.push(code);
  for (const serve of Object.values(unary)) {
    serve({ request, peer, fail: refuse } as unknown as ServerCall);
  }
  for (const open of Object.values(streams)) {
    open({ peer, end: refuse } as unknown as ServerStream).onMessage(request);
  }
  assert.equal(reports.length, 5);
  for (const report of reports) assert.match(report, /^n1:7 .*(10 bytes|varint)/);
  assert.equal(refusals.filter((code) => code !== StatusCode.OK).length, 5);
});

test('an append without a sender, or with a short group id, is reported too', () => {
  const reports: string[] = [];
  const handler: Partial<RaftServerHandler> = {
    id: 'n1',
    onMalformed: (_address, error) => void reports.push(error.message),
  };
  for (const [requestorId, idBytes] of [
    ['', 16],
    ['n0', 3],
  ] as const) {
    const header = {
      ...{ requestorId, replyId: 'n1', raftGroupId: new Uint8Array(idBytes), callId: 7 },
      ...{ leaderTerm: 1, previousTerm: undefined, previousIndex: undefined, leaderCommit: -1 },
      ...{ initializing: false, commitInfos: [], spanContext: undefined },
    };
    const stream = { peer: { remoteAddress: 'n0:7' }, end() {} } as unknown as ServerStream;
    new AppendEntriesStream(stream, handler as RaftServerHandler).onMessage(
      Buffer.concat([encodeAppendEntriesRequest(header, [])].flat()),
    );
  }
  assert.equal(reports.length, 2);
  assert.equal(reports[0], 'requestorId is empty');
  assert.match(reports[1] ?? '', /16/);
});
