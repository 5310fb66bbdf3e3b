import { MemoryMetadata } from './memory-metadata.ts';
import { runMetadataContract } from './testing/metadata-contract.ts';

runMetadataContract('memory', () => new MemoryMetadata());
