import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { RaftClientReply, RaftException } from 'kontiki';
import type { PeerError } from './peer-error.js';
import { PeerProcess, type RatisVersion } from './peer-process.js';

/** What a reply can carry. */
const IN_REPLIES = [
  'NotLeaderException',
  'NotReplicatedException',
  'StateMachineException',
  'LeaderNotReadyException',
  'AlreadyClosedException',
  'DataStreamException',
  'LeaderSteppingDownException',
  'TransferLeadershipException',
  'ReadException',
  'ReadIndexException',
];

/** What the status of a call can carry: a class and a message. */
const IN_STATUSES = [
  'AlreadyClosedException',
  'AlreadyExistsException',
  'DataStreamException',
  'GroupMismatchException',
  'LeaderSteppingDownException',
  'ReadException',
  'ReadIndexException',
  'ReconfigurationInProgressException',
  'ReconfigurationTimeoutException',
  'ResourceUnavailableException',
  'ServerNotReadyException',
  'SetConfigurationException',
  'StaleReadException',
  'StateMachineException',
  'StreamException',
  'TimeoutIOException',
  'TransferLeadershipException',
];

interface Status {
  readonly type: string;
  readonly message: string;
}

/** Kontiki's conversions of exceptions, which are not part of its public API. */
interface Conversions {
  decodeClientReply(bytes: Uint8Array): unknown;
  encodeClientReply(message: unknown): Uint8Array;
  clientReplyFromWire(message: unknown): RaftClientReply;
  clientReplyToWire(reply: RaftClientReply): unknown;
  exceptionOfTrailers(metadata: Readonly<Record<string, string>>, message: string): RaftException;
  trailersOfException(exception: RaftException): {
    readonly message: string;
    readonly metadata: Readonly<Record<string, string>>;
  };
}

async function conversions(): Promise<Conversions> {
  const proto = '../../packages/kontiki/dist/proto';
  const parts = ['wire/index.js', 'convert/index.js'].map(
    (part) => import(new URL(`${proto}/${part}`, import.meta.url).href),
  );
  return Object.assign({}, ...(await Promise.all(parts))) as Conversions;
}

for (const version of ['3.3.0', '3.2.1'] as readonly RatisVersion[]) {
  describe(`exceptions go from Ratis ${version} to Kontiki and back with all they hold`, () => {
    let java: PeerProcess;
    let kontiki: Conversions;

    before(async () => {
      java = await PeerProcess.startJava(version);
      kontiki = await conversions();
    });

    after(() => java.kill());

    for (const type of IN_REPLIES) {
      it(`${type} in a reply`, async () => {
        const sent = (await java.command('replyWith', { type })) as string;
        const expected = (await java.command('exceptionOfReply', { bytes: sent })) as PeerError;
        const wire = kontiki.decodeClientReply(Buffer.from(sent, 'base64'));
        const reply = kontiki.clientReplyFromWire(wire);
        assert.equal(reply.exception?.javaClass, expected.type);
        assert.equal(reply.exception?.wireMessage, expected.message);
        const back = kontiki.encodeClientReply(kontiki.clientReplyToWire(reply));
        const bytes = Buffer.from(back).toString('base64');
        assert.deepEqual(await java.command('exceptionOfReply', { bytes }), expected);
      });
    }

    for (const type of IN_STATUSES) {
      it(`${type} in the status of a call`, async () => {
        const sent = (await java.command('statusWith', { type })) as Status;
        const expected = await java.command('exceptionOfStatus', { ...sent });
        const exception = kontiki.exceptionOfTrailers(
          { 'exception-type': sent.type },
          sent.message,
        );
        assert.equal(exception.javaClass, sent.type);
        const { message, metadata } = kontiki.trailersOfException(exception);
        const back = { type: metadata['exception-type'], message };
        assert.deepEqual(await java.command('exceptionOfStatus', back), expected);
      });
    }
  });
}
