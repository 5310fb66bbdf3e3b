export type { ObjectAccess, ObjectGrant, Policy } from './access.ts';
export { parseAttributePath } from './attribute-path.ts';
export type {
  AlterableSpec,
  AnalyzerInfo,
  AttributePath,
  Catalog,
  CatalogReader,
  CollectionInfo,
  CollectionSpec,
  ColumnSpec,
  ColumnType,
  EdgeDefinition,
  EncryptionSpec,
  ForeignKeySpec,
  GraphInfo,
  GraphOptions,
  GraphSpec,
  IndexBuildProgress,
  IndexDefinition,
  IndexInfo,
  IndexSpec,
  IndexStatistics,
  InMemoryStatistics,
  Keyring,
  Migration,
  ReferentialAction,
  RowLayout,
  SchemaSpec,
  VectorSpec,
} from './catalog.ts';
export { clusterRoleOf, mustBePrimary, readOnlyRoles } from './cluster-role.ts';
export {
  declaredFields,
  encryptionOf,
  hasServerKeys,
  type IndexedTokens,
  tokensAt,
} from './encryption.ts';
export {
  boundCheckOf,
  parentOf,
  type Partition,
  partitionLeaves,
  partitionsOf,
  partitionTree,
  throughParent,
} from './partitions.ts';
export { afterChange, afterInternalStep, publicVersionOf } from './schema-version.ts';
export {
  checkEnds,
  determinesPrefix,
  mustHavePrefix,
  mustKeepShardKey,
  mustPrefix,
  prefixOfAttribute,
  ringRangesOfEntries,
  type ShardKeySpec,
} from './shard-key.ts';
export type {
  Deferrable,
  PartitionBound,
  SqlCheck,
  SqlColumn,
  SqlComment,
  SqlDatabase,
  SqlDefinition,
  SqlEnum,
  SqlExtension,
  SqlGraph,
  SqlIndex,
  SqlIndexKey,
  SqlName,
  SqlParameter,
  SqlPartitioning,
  SqlPublication,
  SqlRoutine,
  SqlSequence,
  SqlSubscription,
  SqlTrigger,
  SqlTuning,
  SqlTypeName,
  SqlView,
  TriggerEvent,
} from './sql-definition.ts';
export {
  collectionNameOf,
  collectionNamesOf,
  databaseEntryName,
  databaseNameOf,
  isListed,
  isReadByQuery,
  isTemporary,
  mustHoldEntities,
  mustHoldRows,
  namespaceOfDatabase,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  temporaryOwnerOf,
  temporarySchemaName,
} from './sql-names.ts';
export { hasFullIdentity, isPublishable, publicationsOf } from './publications.ts';

export { CatalogIndex, type CatalogChange, type CatalogKey } from './catalog.ts';
export { byOid, bySchema, referrersOf } from './indexes.ts';
export { oidBlocks, oidOfCollection } from './oids.ts';
