import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { decodeIdentityClaim, encodeIdentityClaim } from '#src/proto/convert/identity-claim.js';
import { fromHex, readTestData } from '#src/proto/vectors.test-support.js';
import { MalformedMessageError } from '#src/proto/wire/errors.js';
import { NumberOutOfRangeException } from '#src/protocol/exceptions.js';
import { packetBuffers } from '#src/rpc/datastream/packet-buffers.js';
import type { Direction } from '#src/rpc/datastream/packet-codec.js';
import { PacketReader, ReceiveMemory } from '#src/rpc/datastream/packet-reader.js';
import { decodeEnvelope } from '#src/rpc/netty/envelope.js';
import { statusOfExceptionReply } from '#src/rpc/netty/exception-reply.js';
import { FrameReader } from '#src/rpc/netty/frame-reader.js';
import { readJavaException } from '#src/rpc/netty/java-exception-reader.js';
import { IO_EXCEPTION, writeJavaException } from '#src/rpc/netty/java-exception-writer.js';
import { headOf } from '#src/rpc/netty/message-head.js';
import { FRAME_NAMES, vector } from '#src/rpc/netty/vectors.test-support.js';
import { derOf, pemOf } from '#src/rpc/tls/pem.js';
import { RevocationList } from '#src/rpc/tls/revocation-list.js';
import { createCertificateAuthority } from '#src/runtime/certificates.js';
import { type FuzzTarget, orRefused } from '../target.test-support.js';

const LIMIT_BYTES = 2_000;

function nettyFrames(input: Uint8Array, chunkBytes: number): Uint8Array[] {
  const reader = new FrameReader(LIMIT_BYTES);
  const frames: Uint8Array[] = [];
  orRefused(() => {
    for (let at = 0; at < input.length; at += chunkBytes) {
      reader.push(input.slice(at, at + chunkBytes));
      for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
        if (!(frame instanceof Uint8Array)) return;
        frames.push(frame);
      }
    }
  }, MalformedMessageError);
  return frames;
}

const NETTY: FuzzTarget = {
  name: 'netty-envelopes',
  seeds: FRAME_NAMES.map(vector),
  run: (input) => {
    const frames = nettyFrames(input, input.length);
    assert.deepEqual(nettyFrames(input, 3), frames);
    for (const frame of frames) {
      const envelope = orRefused(() => decodeEnvelope(frame), MalformedMessageError);
      if (envelope === undefined) continue;
      orRefused(() => headOf(envelope.message), MalformedMessageError);
      orRefused(() => statusOfExceptionReply(envelope), MalformedMessageError);
    }
  },
};

/** Unreadable bytes are described, never thrown; a message survives being sent on. */
const JAVA_EXCEPTIONS: FuzzTarget = {
  name: 'java-exceptions',
  seeds: [vector('serialized-with-cause'), writeJavaException(IO_EXCEPTION, 'é\0')],
  words: ['71007e0000', '71007e0003', '7372', '7870', '7c', '75'].map(fromHex),
  sizeMaxBytes: 8_192,
  run: (input) => {
    const { message } = readJavaException(input);
    assert.equal(readJavaException(writeJavaException(IO_EXCEPTION, message)).message, message);
  },
};

function packetsOf(input: Uint8Array, direction: Direction, chunkBytes: number): unknown[] {
  const memory = new ReceiveMemory(packetBuffers());
  const packets: unknown[] = [];
  const reader = new PacketReader({
    ...{ direction, memory, packetBytesMax: LIMIT_BYTES, onResume: () => undefined },
    onPacket: (packet) => {
      packets.push([packet.head, [...packet.data]]);
      packet.release();
    },
  });
  orRefused(() => {
    for (let at = 0; at < input.length; at += chunkBytes) {
      reader.push(input.subarray(at, at + chunkBytes));
    }
  }, MalformedMessageError);
  reader.close();
  assert.equal(memory.usedBytes, 0);
  return packets;
}

const PACKETS: FuzzTarget = {
  name: 'data-stream-packets',
  seeds: Buffer.from(readTestData('vectors/data-stream-packets.tsv'))
    .toString()
    .split('\n')
    .filter((line) => /^\w/.test(line))
    .map((line) => fromHex(line.split('\t')[2] ?? '')),
  run: (input) => {
    for (const direction of ['request', 'reply'] as const) {
      assert.deepEqual(packetsOf(input, direction, 3), packetsOf(input, direction, input.length));
    }
  },
};

const CLAIMS: FuzzTarget = {
  name: 'identity-claims',
  seeds: [fromHex(`0a10${'07'.repeat(16)}621c0a020502120209001a10${'03'.repeat(16)}200a`)],
  run: (input) => {
    const refusals = [MalformedMessageError, NumberOutOfRangeException];
    const claim = orRefused(() => decodeIdentityClaim(input), ...refusals);
    if (claim?.lineage === undefined) return;
    const again = encodeIdentityClaim({ ...claim, address: '' });
    assert.deepEqual(decodeIdentityClaim(again).lineage, claim.lineage);
  },
};

function isParsedByOpenSsl(crl: string): boolean {
  try {
    createSecureContext({ ca: [], crl });
    return true;
  } catch {
    return false; // such a list is refused before our parser sees it
  }
}

/** Each run makes new keys, so the same seed gives inputs that differ in their signatures. */
function revocationTarget(): FuzzTarget {
  const authority = createCertificateAuthority('authority');
  const issue = (commonName: string) => authority.issue({ commonName }).certificatePem;
  const [revoked, valid] = [issue('revoked'), issue('valid')];
  const issuer = new X509Certificate(authority.certificatePem);
  const certificate = new X509Certificate(valid);
  return {
    name: 'revocation-lists',
    seeds: [authority.revoke(), authority.revoke(revoked)].map((pem) => new Uint8Array(derOf(pem))),
    run: (input) => {
      const pem = pemOf('X509 CRL', Buffer.from(input).toString('base64'));
      if (!isParsedByOpenSsl(pem)) return;
      const list = new RevocationList(pem);
      list.isSignedBy(issuer);
      assert.equal(list.revokes(certificate, issuer), false);
    },
  };
}

export const TRANSPORT_TARGETS: readonly FuzzTarget[] = [
  ...[NETTY, JAVA_EXCEPTIONS, PACKETS, CLAIMS],
  revocationTarget(),
];
