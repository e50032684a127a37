import { RaftGroupId, type Runtime } from 'kontiki';

/** A random UUID, of version 4. */
export function randomUuid({ random }: Runtime): string {
  const bytes = random.bytes(16);
  bytes[6] = 0x40 | ((bytes[6] ?? 0) & 0x0f);
  bytes[8] = 0x80 | ((bytes[8] ?? 0) & 0x3f);
  return RaftGroupId.of(bytes).uuid;
}
