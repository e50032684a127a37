import type { ValueFilesOptions } from '../machines/value-files.js';
import type { ProgramOptions } from './program.js';

/** The systems that Kontiki is compared with. */
export const COMPARED = ['ratis', 'hashicorp', 'etcd'] as const;
export type ComparedName = (typeof COMPARED)[number];
export type SystemName = 'kontiki' | ComparedName;

/** What the command line changes about the servers. */
export interface Tuning {
  /** Node flags for Kontiki's servers. */
  readonly nodeOptions: readonly string[];
  /** Settings for Kontiki's servers. */
  readonly properties: Readonly<Record<string, string>>;
  /** Kontiki's servers do not get the flow-control window that Ratis' servers get. */
  readonly hasDefaultWindow?: boolean;
}

/** How to set up the servers of a measurement. All connections use mutual TLS. */
export interface ClusterSetup {
  readonly groups: number;
  /** Where the servers keep their data. */
  readonly parentDirectory: string;
  /** Whether the values are about a megabyte each. */
  readonly largeValues: boolean;
  readonly tuning: Tuning;
  /** How Kontiki's state machine stores large values. */
  readonly valueFiles?: Partial<ValueFilesOptions>;
  /** Settings for the servers of both Kontiki and Ratis. */
  readonly properties?: Readonly<Record<string, string>>;
  /** Memory is measured, so a JVM starts with a small heap and touches only what it needs. */
  readonly measuresMemory?: boolean;
  /** The heap of each Java server, if the usual size leaves no room for a second cluster. */
  readonly javaHeapMegabytes?: number;
}

export interface Peer {
  readonly id: string;
  readonly address: string;
  /** For systems that serve clients on a separate port. */
  readonly clientAddress: string;
}

/** Paths of PEM files, under the argument names that the programs expect. */
export interface TlsFiles {
  readonly tlsCa: string;
  readonly tlsCert: string;
  readonly tlsKey: string;
}

/** The addresses and files of three servers. */
export interface Layout {
  readonly setup: ClusterSetup;
  readonly directory: string;
  readonly peers: readonly Peer[];
  readonly groupUuids: readonly string[];
  /** Issues a certificate for a server or client. */
  readonly tlsOf: (name: string) => TlsFiles;
}

export type Launch = Pick<ProgramOptions, 'command' | 'arguments'>;

/** How to start the servers and the client of a system. */
export interface System {
  readonly name: SystemName;
  /** The product and its version. */
  readonly title: () => string;
  /** Whether its servers print a `ready` event. If not, the client polls them. */
  readonly reportsReady: boolean;
  readonly server: (layout: Layout, peer: Peer) => Launch;
  readonly client: (layout: Layout) => Launch;
}
