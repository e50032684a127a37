/** The checks with which a start fails before it has changed anything, here or in the cluster. */
import { formatAddress, parseAddress } from '../../model/address.js';
import { messageOf, notYetUsable } from '../../model/errors.js';
import type { NodeOptions } from '../config/options.js';
import { CONSOLE_PORT_OFFSET } from '../front-ends/console.js';
import { DEFAULT_HOST, DEFAULT_S3_PORT } from '../front-ends/front-ends.js';
import { DEFAULT_OZONE_GRPC_PORT, DEFAULT_OZONE_RPC_PORT } from '../front-ends/ozone.js';
import type { Platform } from '../platform.js';
import type { NodeRecord } from './node-record.js';

type Listener = readonly [what: string, host: string, port: number, flag: string];

/** The front ends listen last, when the node has long begun to take part in the cluster. */
export async function checkFrontEndPorts(
  { tryPort }: Pick<Platform, 'tryPort'>,
  { s3 = {}, console: web, ozone }: NodeOptions,
  { roles, address, bindHost }: Pick<NodeRecord, 'roles' | 'address'> & { bindHost: string },
): Promise<void> {
  const listeners: Listener[] = [];
  if (roles.includes('s3')) {
    listeners.push(['S3', s3.host ?? DEFAULT_HOST, s3.port ?? DEFAULT_S3_PORT, '--s3-port']);
  }
  if (web !== undefined) {
    const port = web.port ?? parseAddress(address).port + CONSOLE_PORT_OFFSET;
    listeners.push(['the console', web.host ?? DEFAULT_HOST, port, '--console-port']);
  }
  if (ozone !== undefined) {
    const { host = bindHost, rpcPort, grpcPort } = ozone;
    const what = "Ozone's clients";
    listeners.push([what, host, rpcPort ?? DEFAULT_OZONE_RPC_PORT, '--ozone-port']);
    listeners.push([what, host, grpcPort ?? DEFAULT_OZONE_GRPC_PORT, '--ozone-grpc-port']);
  }
  for (const [what, host, port, flag] of listeners.filter(([, , port]) => port !== 0)) {
    await tryPort?.(host, port).catch((cause) => {
      const text = `cannot serve ${what} on ${formatAddress({ host, port })}: ${messageOf(cause)}`;
      const next = `Stop what uses that port, or choose another with ${flag}`;
      throw notYetUsable(`${text}. ${next}`, cause);
    });
  }
}
