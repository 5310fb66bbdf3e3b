export { runMetadataContract } from './metadata-contract.ts';
export { startTestEtcd, startTestPostgres, type MetadataServer } from './test-servers.ts';
