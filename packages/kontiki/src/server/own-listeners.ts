import { BlockList, isIP } from 'node:net';
import type { RaftProperties } from '../config/raft-properties.js';
import type { RaftPeer } from '../protocol/peer.js';

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('::1', 'ipv6');

const SERVICES = ['client', 'admin'] as const;

export function isLoopback(host: string): boolean {
  const version = isIP(host);
  if (version === 0) return /(?:^|\.)localhost\.?$/i.test(host);
  return LOOPBACK.check(host, version === 4 ? 'ipv4' : 'ipv6');
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}

function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1);
}

/**
 * Fills in unset listener settings: the ports of the server's own addresses in the group, on every
 * interface. A listener with a loopback address binds to that address only. (Ratis picks a free
 * port instead, where no peer would find it.)
 */
export function listenAtOwnAddresses(properties: RaftProperties, self: RaftPeer): void {
  if (self.address === '') return;
  if (properties.getRaw('raft.grpc.server.port') === undefined) {
    properties.setRaw('raft.grpc.server.port', portOf(self.address));
    for (const service of SERVICES) {
      const address = self[`${service}Address`];
      if (address !== '') properties.setIfUnset(`raft.grpc.${service}.port`, portOf(address));
    }
  }
  const hasHost = properties.getRaw('raft.grpc.server.host') !== undefined;
  if (!hasHost) bindHosts(properties, self);
  if (self.dataStreamAddress !== '' && properties.get('raft.datastream.type') === 'NETTY') {
    properties.setIfUnset('raft.netty.dataStream.port', portOf(self.dataStreamAddress));
    if (!hasHost) bindDataStreamHost(properties, hostOf(self.dataStreamAddress));
  }
  const host = properties.get('raft.grpc.server.host');
  if (host !== undefined && isLoopback(host) && isLoopback(hostOf(self.address))) {
    properties.setIfUnset('kontiki.monitoring.host', host);
  }
}

function bindHosts(properties: RaftProperties, self: RaftPeer): void {
  const mainHost = hostOf(self.address);
  const mainPort = properties.get('raft.grpc.server.port');
  const services = SERVICES.filter((name) => self[`${name}Address`] !== '').map((name) => {
    const port = properties.get(`raft.grpc.${name}.port`);
    const hasOwnPort = port > 0 && port !== mainPort;
    return { name, hasOwnPort, host: hostOf(self[`${name}Address`]) };
  });
  const isLocal =
    isLoopback(mainHost) &&
    services.every(({ hasOwnPort, host }) => hasOwnPort || isLoopback(host));
  if (isLocal) properties.setRaw('raft.grpc.server.host', mainHost);
  for (const { name, host } of services.filter(({ hasOwnPort }) => hasOwnPort)) {
    const key = `raft.grpc.${name}.host` as const;
    if (isLoopback(host)) properties.setIfUnset(key, host);
    // Otherwise it would inherit the main listener's loopback address and be unreachable.
    else if (isLocal) properties.setIfUnset(key, isIP(host) === 6 ? '::' : '0.0.0.0');
  }
}

function bindDataStreamHost(properties: RaftProperties, host: string): void {
  const key = 'raft.netty.dataStream.host';
  if (isLoopback(host)) properties.setIfUnset(key, host);
  // It would inherit the loopback address of the main listener, and be out of reach.
  else if (properties.getRaw('raft.grpc.server.host') !== undefined) {
    properties.setIfUnset(key, isIP(host) === 6 ? '::' : '0.0.0.0');
  }
}
