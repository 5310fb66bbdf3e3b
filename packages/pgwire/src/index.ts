export * from './backend.ts';
export * from './framing.ts';
export * from './frontend.ts';
