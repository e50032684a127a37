import type { ProgramOptions } from './program.js';

export type SystemName = 'kontiki' | 'ratis' | 'hashicorp' | 'etcd';

/** How the servers of a measurement are to be. */
export interface ClusterSetup {
  /** Mutual TLS between all processes. */
  readonly tls: boolean;
  readonly groups: number;
  /** Where the servers keep their data. */
  readonly parentDirectory: string;
  /** Keys for Kontiki and Ratis. */
  readonly properties?: Readonly<Record<string, string>>;
  /** Has the leader tell where the time of its writes goes. Others than Kontiki ignore it. */
  readonly stages?: boolean;
  /** Heap of a Java server. */
  readonly javaHeapMegabytes?: number;
  /** What Java has of it from the start, unless values are large: then it has all. */
  readonly javaFirstHeapMegabytes?: number;
  /** Most of the work is with values of a megabyte, of which a run has only some thousands. */
  readonly largeValues?: boolean;
}

export interface Peer {
  readonly id: string;
  readonly address: string;
  /** For systems that serve clients elsewhere; Kontiki's metrics. */
  readonly clientAddress: string;
}

export interface TlsFiles {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

/** Three servers, before they are started. */
export interface Layout {
  readonly setup: ClusterSetup;
  readonly directory: string;
  readonly peers: readonly Peer[];
  readonly groupUuids: readonly string[];
  /** Files of a server or of `client`; undefined without TLS. */
  readonly tlsOf: (name: string) => TlsFiles | undefined;
}

export type Launch = Pick<ProgramOptions, 'command' | 'arguments'>;

/** A system under comparison: how its servers and its client are started. */
export interface System {
  readonly name: SystemName;
  /** With its version. */
  readonly title: string;
  /** Servers say when they are ready. Where they do not, the client finds out. */
  readonly serversSayReady: boolean;
  /** A server has any number of groups; the others have one. */
  readonly hasGroups: boolean;
  readonly server: (layout: Layout, peer: Peer) => Launch;
  readonly client: (layout: Layout) => Launch;
  /** Small writes before anything is measured, so that what compiles itself has done so. */
  readonly warmupWrites: number;
}
