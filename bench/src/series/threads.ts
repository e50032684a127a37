/** Keys for so many threads for the connections that a server opens, and as many for the others. */
export function workerKeys(size: number): Readonly<Record<string, string>> {
  return {
    'raft.grpc.client.worker-group.size': `${size}`,
    'raft.grpc.server.worker-group.size': `${size}`,
  };
}

/** Keys that spread the groups over so many connections to each peer. */
export function connectionKeys(
  count: number,
  policy: 'hash' | 'balanced' = 'hash',
): Readonly<Record<string, string>> {
  return {
    'raft.grpc.server.log.appender.connections': `${count}`,
    'kontiki.grpc.server.log.appender.connection-policy': policy,
  };
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}

/** How points of a series with so many connections and threads are called. */
export function spreadLabel(connections: number, threads: number): string {
  return `${counted(connections, 'connection')}, ${counted(threads, 'thread')}`;
}

/** How points on so many processors are called. */
export function processorsLabel(count: number): string {
  return counted(count, 'processor');
}
