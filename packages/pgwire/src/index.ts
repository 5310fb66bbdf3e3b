export * from './backend.ts';
export * from './conversation.ts';
export * from './framing.ts';
export * from './frontend.ts';
export * from './replication.ts';
