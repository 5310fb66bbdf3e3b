export type { MetadataEntry, MetadataStore } from './contract.ts';
export { MemoryMetadata } from './memory-metadata.ts';
