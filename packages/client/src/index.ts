export { hasCode, isThemisError, ThemisError, type ErrorKind } from '@themisdb/base';
export type { AllowedQuery, OrmQuery, SqlResponse, TokenOptions } from '@themisdb/protocol';
export { aql, collectionName, type AqlQuery, type CollectionName } from './aql-tag.ts';
export type { CallOptions, Consistency } from './caller.ts';
export type { Credentials } from './credentials.ts';
export type { ChangesOptions } from './changes.ts';
export { Scope, type SqlOptions } from './scope.ts';
export {
  ThemisClient,
  Transaction,
  type RequestOptions,
  type BeginOptions,
  type TransactionOptions,
} from './client.ts';
export type { ClientOptions, ClientOptions as ThemisConfig } from './client-options.ts';
export { Collection, type ImportOptions } from './collection.ts';
export { QueryCursor, type QueryOptions, type QueryResult, type StartedCursor } from './cursor.ts';
export { EncryptedCollection, type ClientEncryption } from './encryption/encrypted-collection.ts';
export { parseJson, stringifyJson, type LargeIntegers } from './json.ts';
export {
  makeRequestSigner,
  type OperatorKey,
  type RequestSigner,
  type UnsignedRequest,
} from './request-signer.ts';
export { from, QueryBuilder, type Comparison, type FieldPath } from './query-builder.ts';
export type { Tracer } from './tracing.ts';
export type { RetryOptions } from './retry.ts';
export { makeTransport } from '#transport';
export type {
  ClientProtocol,
  ClientTls,
  MakeTransport,
  Transport,
  TransportRequest,
  TransportResponse,
} from './transport/transport.ts';
export type {
  DocumentInput,
  Entity,
  JsonValue,
  PatchInput,
  SchemaTypes,
  WriteOptions,
  WriteResult,
} from './types.ts';
export { ValueCipher } from './encryption/value-cipher.ts';
export type { LiveOptions, LiveQuery, LiveResults } from './live-query.ts';
export { drizzleProxy, kyselyPool, type KyselyPool } from './orm-drivers.ts';
export { writeFailureOf, type WriteFailure } from './write-failure.ts';
