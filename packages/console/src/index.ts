/**
 * A web console for Raft groups and the object store.
 *
 * @module kontiki-console
 */
export {};
