// Written by scripts/build/indexes.mjs from the names of the files.
export * from './aborted-txn.ts';
export * from './cluster-metadata.ts';
export * from './consumer-group.ts';
export * from './consumer-offsets.ts';
export * from './consumer-protocol.ts';
export * from './control.ts';
export * from './default-principal-data.ts';
export * from './producer-snapshot.ts';
export * from './quorum-state-data.ts';
export * from './remote-log-metadata.ts';
export * from './share-group.ts';
export * from './share-state.ts';
export * from './streams-group.ts';
export * from './transaction-log.ts';
