import { ThemisError, type ErrorKind, type TextPosition } from '@themisdb/base';

/**
 * An entry of the error catalog, which lists every operational error that a user can encounter. HTTP
 * responses, the SDKs' error types and the reference page are generated from the catalog. Codes are stable;
 * messages may change.
 */
export interface ErrorSpec {
  readonly kind: ErrorKind;
  /** HTTP status of the response. */
  readonly status: number;
  /** Whether the same request may succeed if it is retried unchanged. */
  readonly retryable?: true;
  /** The closest ArangoDB error number, for applications that migrate from ArangoDB. */
  readonly arango?: number;
  /** The text for the reference page: the cause and, if there is one, the remedy. */
  readonly meaning: string;
}

export const errorCatalog = {
  // Requests
  BAD_REQUEST: {
    kind: 'invalid',
    status: 400,
    arango: 400,
    meaning: 'The request is malformed. The message identifies the problem.',
  },
  BAD_JSON: {
    kind: 'invalid',
    status: 400,
    arango: 600,
    meaning: 'The body is not valid JSON (RFC 8259). The error includes the position.',
  },
  BAD_UTF8: {
    kind: 'invalid',
    status: 400,
    arango: 600,
    meaning: 'The text is not well-formed UTF-8, or contains a lone surrogate.',
  },
  NUMBER_OUT_OF_RANGE: {
    kind: 'invalid',
    status: 400,
    arango: 1504,
    meaning:
      'A number exceeds the range of a double, or an integer needs more than 64 bits and would lose digits. Send it as a string.',
  },
  DUPLICATE_ATTRIBUTE: {
    kind: 'invalid',
    status: 400,
    meaning: 'An object contains the same attribute twice.',
  },
  UNKNOWN_FIELD: {
    kind: 'invalid',
    status: 400,
    meaning: 'The request contains a field that the route does not accept.',
  },
  INVALID_FIELD: {
    kind: 'invalid',
    status: 400,
    arango: 10,
    meaning: 'A field has the wrong type, or its value is out of range.',
  },
  UNSUPPORTED_MEDIA_TYPE: {
    kind: 'invalid',
    status: 415,
    meaning: 'The route does not accept this content type.',
  },
  NOT_ACCEPTABLE: {
    kind: 'invalid',
    status: 406,
    meaning: 'The route cannot produce any of the formats in the Accept header.',
  },
  BODY_TOO_LARGE: { kind: 'exhausted', status: 413, meaning: 'The body exceeds the size limit.' },
  LIMIT_EXCEEDED: {
    kind: 'invalid',
    status: 400,
    meaning: 'A document or request exceeds a limit. The message names the limit.',
  },
  ROUTE_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 404,
    meaning: 'No route matches the path.',
  },
  METHOD_NOT_ALLOWED: {
    kind: 'invalid',
    status: 405,
    arango: 405,
    meaning: 'The route does not support this HTTP method.',
  },
  REQUEST_TIMEOUT: {
    kind: 'timeout',
    status: 408,
    retryable: true,
    meaning: 'The request did not finish within its deadline.',
  },
  REQUEST_CANCELLED: {
    kind: 'conflict',
    status: 410,
    meaning: 'The client cancelled the request before it finished.',
  },
  TOO_MANY_REQUESTS: {
    kind: 'exhausted',
    status: 429,
    retryable: true,
    meaning: 'The server is overloaded or a rate limit was reached. Retry after the given delay.',
  },
  HOST_NOT_ALLOWED: {
    kind: 'denied',
    status: 403,
    meaning:
      'The server does not allow the host name or origin of the request. See the settings `hosts` and `origins`.',
  },
  UNAUTHENTICATED: {
    kind: 'denied',
    status: 401,
    arango: 401,
    meaning: 'The request has no valid credentials. Log in again, or send a valid API key.',
  },
  PERMISSION_DENIED: {
    kind: 'denied',
    status: 403,
    arango: 11,
    meaning: 'The caller lacks a required permission. The message names it.',
  },
  SIGNATURE_REQUIRED: {
    kind: 'denied',
    status: 403,
    meaning: 'A request that changes a secured cluster must be signed by an operator.',
  },
  SIGNATURE_INVALID: {
    kind: 'denied',
    status: 403,
    meaning:
      'The signature does not match the request, has expired, or was made with an untrusted certificate.',
  },
  CAPABILITY_DENIED: {
    kind: 'denied',
    status: 403,
    meaning: 'The operator certificate lacks a required capability. The message names it.',
  },
  REQUEST_REPLAYED: {
    kind: 'conflict',
    status: 409,
    meaning: 'This signed request was already accepted and will not be executed again.',
  },
  USER_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1703,
    meaning: 'The user or API key does not exist.',
  },
  USER_EXISTS: {
    kind: 'conflict',
    status: 409,
    arango: 1702,
    meaning: 'A user with this name already exists.',
  },
  ROLE_NOT_FOUND: { kind: 'not-found', status: 404, meaning: 'The role does not exist.' },
  ROLE_IN_USE: {
    kind: 'conflict',
    status: 409,
    meaning:
      'A role cannot be removed while it is granted to a user or an API key, nor a user who has objects or privileges in SQL.',
  },
  REVOCATION_INCOMPLETE: {
    kind: 'conflict',
    status: 409,
    meaning:
      'A revocation is committed, but a node that is cut off may still apply the old rights.',
  },
  LAST_ADMIN: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The change would leave no user who can manage users. Create another administrator first.',
  },

  // Names and entities
  INVALID_URN: {
    kind: 'invalid',
    status: 400,
    meaning:
      'The value is not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}.',
  },
  INVALID_NAME: {
    kind: 'invalid',
    status: 400,
    arango: 1208,
    meaning: 'A name does not follow the naming rules.',
  },
  INVALID_KEY: {
    kind: 'invalid',
    status: 400,
    arango: 1221,
    meaning: 'A _key must be a string of 1 to 254 bytes.',
  },
  INVALID_SHARD_KEY: {
    kind: 'invalid',
    status: 400,
    meaning:
      'The value of a shard key must be a string or an integer of 1 to 128 bytes, and the _key must begin with that value.',
  },
  MODEL_MISMATCH: {
    kind: 'invalid',
    status: 400,
    meaning: 'The model in the URN differs from the model of the collection.',
  },
  NAMESPACE_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1228,
    meaning: 'The namespace does not exist.',
  },
  NAMESPACE_MISMATCH: {
    kind: 'denied',
    status: 403,
    meaning: 'The entity is not in the namespace of the request.',
  },
  COLLECTION_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1203,
    meaning: 'The collection does not exist in this namespace.',
  },
  INVALID_DOCUMENT: {
    kind: 'invalid',
    status: 400,
    arango: 1227,
    meaning: 'A document must be an object.',
  },
  INVALID_POINT: {
    kind: 'invalid',
    status: 400,
    meaning:
      'A time series point needs a time in milliseconds, a finite numeric value, and tags that are strings, numbers or booleans.',
  },
  POINT_TOO_OLD: {
    kind: 'invalid',
    status: 400,
    meaning: 'The point is older than the retention period of the collection.',
  },
  COLLECTION_EXISTS: {
    kind: 'conflict',
    status: 409,
    arango: 1207,
    meaning: 'A collection with this name already exists.',
  },
  GRAPH_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1924,
    meaning: 'The named graph does not exist in this namespace.',
  },
  GRAPH_EXISTS: {
    kind: 'conflict',
    status: 409,
    arango: 1925,
    meaning: 'A graph with this name but a different definition already exists.',
  },
  INVALID_GRAPH: {
    kind: 'invalid',
    status: 400,
    arango: 1920,
    meaning: 'The graph definition is invalid. The message identifies the problem.',
  },
  INVALID_VECTOR: {
    kind: 'invalid',
    status: 400,
    arango: 10,
    meaning:
      'A vector must be an array of finite numbers whose length is the dimension of the index. With the cosine metric, a query vector must not be all zeros.',
  },
  INDEX_LOADING: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning:
      'A text or vector index is being built on this replica, because the replica is new or the index was damaged. A search waits for up to ten seconds. The details report the progress.',
  },
  INDEX_MEMORY_EXCEEDED: {
    kind: 'exhausted',
    status: 507,
    arango: 32,
    meaning: 'The process has no memory left for the latest vectors of an index.',
  },
  INDEX_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1212,
    meaning: 'The index does not exist.',
  },
  INDEX_EXISTS: {
    kind: 'conflict',
    status: 409,
    arango: 1212,
    meaning: 'An index with this name but a different definition already exists.',
  },
  INVALID_INDEX: {
    kind: 'invalid',
    status: 400,
    arango: 10,
    meaning: 'The index definition is invalid, or the index type is not supported.',
  },
  ANALYZER_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1202,
    meaning: 'The named analyzer does not exist in this namespace.',
  },
  ANALYZER_EXISTS: {
    kind: 'conflict',
    status: 409,
    arango: 10,
    meaning: 'An analyzer with this name but a different definition already exists.',
  },
  INVALID_ANALYZER: {
    kind: 'invalid',
    status: 400,
    arango: 10,
    meaning:
      'The text analyzer is unknown, or its definition is invalid. The message lists the available analyzers.',
  },
  ENTITY_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1202,
    meaning: 'No entity has this key.',
  },
  KEY_EXISTS: {
    kind: 'conflict',
    status: 409,
    arango: 1210,
    meaning: 'An entity with this _key already exists.',
  },
  UNIQUE_VIOLATION: {
    kind: 'conflict',
    status: 409,
    arango: 1210,
    meaning: 'Another entity has the same value in a unique index.',
  },
  PRECONDITION_FAILED: {
    kind: 'conflict',
    status: 412,
    arango: 1200,
    meaning: 'The current version of the entity does not satisfy If-Match, If-None-Match or _rev.',
  },
  IMMUTABLE_ATTRIBUTE: {
    kind: 'invalid',
    status: 400,
    meaning: 'A system attribute (_key, _id, _rev, _urn) or a shard key cannot be changed.',
  },
  INVALID_EDGE: {
    kind: 'invalid',
    status: 400,
    arango: 1233,
    meaning:
      'An edge needs _from and _to of the form collection/key, and both collections must be allowed by its named graph.',
  },
  SCHEMA_VIOLATION: {
    kind: 'invalid',
    status: 400,
    arango: 1620,
    meaning: 'The document does not conform to the schema of its collection.',
  },
  INVALID_SCHEMA: {
    kind: 'invalid',
    status: 400,
    arango: 1621,
    meaning: 'The schema is invalid or uses an unsupported keyword.',
  },
  COLLECTION_IN_USE: {
    kind: 'conflict',
    status: 409,
    meaning:
      'A collection cannot be dropped, renamed or truncated while another object of SQL, such as a view or a trigger, depends on it.',
  },
  FOREIGN_KEY_VIOLATION: {
    kind: 'conflict',
    status: 409,
    meaning:
      'A foreign key refers to a row that does not exist, or the removed data is still referenced.',
  },

  // Transactions, idempotency, changes
  WRITE_CONFLICT: {
    kind: 'conflict',
    status: 409,
    retryable: true,
    arango: 1200,
    meaning:
      'A concurrent transaction changed data that this transaction read or wrote. Retry the transaction.',
  },
  TRANSACTION_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1655,
    meaning: 'The transaction has ended, has expired or never existed.',
  },
  TRANSACTION_ENDED: {
    kind: 'conflict',
    status: 409,
    arango: 1653,
    meaning: 'The transaction was already committed or rolled back.',
  },
  TRANSACTION_LOST: {
    kind: 'conflict',
    status: 409,
    retryable: true,
    arango: 1654,
    meaning:
      'The node that held the transaction failed or lost its leadership. No changes were committed. Retry the transaction.',
  },
  TRANSACTION_TOO_LARGE: {
    kind: 'exhausted',
    status: 413,
    arango: 32,
    meaning: 'The writes of the transaction exceed the limit. Split it into smaller transactions.',
  },
  IDEMPOTENCY_MISMATCH: {
    kind: 'conflict',
    status: 409,
    meaning: 'The idempotency key was already used with a different request.',
  },
  IDEMPOTENCY_SHARD_DOWN: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The shard that would store the idempotency record has no leader, and the request was not started. Append `@` and `details.ring_token` to the key, and send the request again. Only a request with `X-Themis-First-Attempt` gets this error, and the SDKs handle it.',
  },
  SNAPSHOT_TOO_OLD: {
    kind: 'invalid',
    status: 400,
    meaning: 'The read timestamp is older than the retained history.',
  },
  SNAPSHOT_IN_FUTURE: {
    kind: 'invalid',
    status: 400,
    meaning: 'The read timestamp is in the future.',
  },
  CHANGES_TRIMMED: {
    kind: 'not-found',
    status: 410,
    meaning:
      'The changes after this resume token are no longer retained. Reload the data and start a new feed.',
  },
  NOT_LEADER: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning:
      'This node is not the leader of the shard, and the write was not applied. Retry, or send the request to the leader named in the error.',
  },
  NO_LEADER: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning:
      'The leader of the shard could not be reached in time. The request had no effect and can be retried.',
  },
  ISSUER_UNAVAILABLE: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning:
      'The server cannot fetch the keys of the OIDC issuer, so it cannot tell whether the token is valid.',
  },
  METADATA_UNAVAILABLE: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning:
      'The metadata store failed or timed out. Data is still served, but the topology cannot be changed.',
  },
  MEMBER_CHANGE_REFUSED: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The membership change would leave too few replicas or names an unknown replica, or another change is in progress.',
  },
  MOVE_REFUSED: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The token ranges cannot be moved: a shard is unknown, another move is in progress, or a node is full or unreachable.',
  },
  READ_ONLY: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The cluster is a standby, or a primary that has handed over to its standby. Write to the primary.',
  },
  JOB_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    meaning: 'No job has this name or number. Only the last twenty jobs of each type are kept.',
  },
  METADATA_MISMATCH: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The metadata store was emptied or rolled back, or belongs to another cluster. Data is still served, but the cluster cannot be changed.',
  },
  REPLICA_DATA_LOST: {
    kind: 'corruption',
    status: 500,
    meaning:
      'The node lost its data or was started with a different disk. Remove it from the cluster and add it again.',
  },
  SNAPSHOT_GONE: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning:
      'The snapshot that a replica requested is no longer available. The replica requests a new one.',
  },
  UNKNOWN_OUTCOME: {
    kind: 'unavailable',
    status: 503,
    meaning:
      'The write may or may not have been committed. Check the data before retrying, or use an idempotency key.',
  },

  // AQL
  AQL_PARSE: {
    kind: 'invalid',
    status: 400,
    arango: 1501,
    meaning: 'The query has a syntax error. The error includes the position.',
  },
  AQL_EMPTY: { kind: 'invalid', status: 400, arango: 1502, meaning: 'The query is empty.' },
  AQL_TOO_DEEP: {
    kind: 'invalid',
    status: 400,
    arango: 1524,
    meaning: 'The query is too long or too deeply nested.',
  },
  AQL_NUMBER_OUT_OF_RANGE: {
    kind: 'invalid',
    status: 400,
    arango: 1504,
    meaning: 'A number in the query, or a computed result, is out of range.',
  },
  UNKNOWN_COLUMN: {
    kind: 'invalid',
    status: 400,
    meaning:
      'A query, an index or a schema change names a column that the relational collection lacks.',
  },
  AQL_UNKNOWN_VARIABLE: {
    kind: 'invalid',
    status: 400,
    arango: 1512,
    meaning: 'A name is neither a variable in scope nor a collection.',
  },
  AQL_VARIABLE_REDECLARED: {
    kind: 'invalid',
    status: 400,
    arango: 1511,
    meaning: 'A variable with this name is already in scope.',
  },
  AQL_COLLECTION_IN_EXPRESSION: {
    kind: 'invalid',
    status: 400,
    arango: 1568,
    meaning: 'A collection is used where a value is expected.',
  },
  AQL_ARRAY_EXPECTED: {
    kind: 'invalid',
    status: 400,
    arango: 1563,
    meaning: 'FOR expects a collection or an array, or a function expects an array.',
  },
  AQL_UNKNOWN_FUNCTION: {
    kind: 'invalid',
    status: 400,
    arango: 1540,
    meaning: 'The function does not exist.',
  },
  AQL_FUNCTION_ARGUMENTS: {
    kind: 'invalid',
    status: 400,
    arango: 1541,
    meaning: 'A function was called with the wrong number of arguments.',
  },
  AQL_INVALID_AGGREGATE: {
    kind: 'invalid',
    status: 400,
    arango: 1574,
    meaning: 'An AGGREGATE expression is not a call of an aggregate function.',
  },
  AQL_BIND_MISSING: {
    kind: 'invalid',
    status: 400,
    arango: 1551,
    meaning: 'A bind parameter of the query has no value.',
  },
  AQL_BIND_UNUSED: {
    kind: 'invalid',
    status: 400,
    arango: 1552,
    meaning: 'A value was supplied for a bind parameter that the query does not use.',
  },
  AQL_BIND_TYPE: {
    kind: 'invalid',
    status: 400,
    arango: 1553,
    meaning: 'The value of a bind parameter has the wrong type.',
  },
  AQL_INVALID_ARGUMENT: {
    kind: 'invalid',
    status: 400,
    arango: 1542,
    meaning: 'A clause, option or function received an invalid value.',
  },
  AQL_INVALID_OPTION: {
    kind: 'invalid',
    status: 400,
    arango: 1575,
    meaning: 'An option of a clause is unknown or has the wrong type.',
  },
  AQL_ACCESS_AFTER_MODIFICATION: {
    kind: 'invalid',
    status: 400,
    arango: 1579,
    meaning: 'The query reads a collection after modifying it. Split it into separate queries.',
  },
  AQL_COLLECTION_TYPE: {
    kind: 'invalid',
    status: 400,
    arango: 1218,
    meaning: 'The collection has the wrong type for this operation.',
  },
  AQL_INDEX_HINT: {
    kind: 'invalid',
    status: 400,
    arango: 1577,
    meaning: 'The index that a hint forces cannot be used for this query.',
  },
  AQL_WARNING: {
    kind: 'invalid',
    status: 400,
    arango: 1563,
    meaning: 'A warning was raised while failOnWarning is set.',
  },
  AQL_INVALID_REGEX: {
    kind: 'invalid',
    status: 400,
    arango: 1560,
    meaning: 'The regular expression is malformed or uses an unsupported construct.',
  },
  AQL_DIVISION_BY_ZERO: {
    kind: 'invalid',
    status: 400,
    arango: 1562,
    meaning: 'Division by zero.',
  },
  AQL_INVALID_ARGUMENT_TYPE: {
    kind: 'invalid',
    status: 400,
    arango: 1542,
    meaning: 'A function argument has an invalid type or value.',
  },
  AQL_INVALID_ARITHMETIC: {
    kind: 'invalid',
    status: 400,
    arango: 1561,
    meaning: 'An arithmetic operation encountered a value that is not a number.',
  },
  AQL_INVALID_DATE: {
    kind: 'invalid',
    status: 400,
    arango: 1572,
    meaning:
      'A date must be an ISO 8601 string or a number of milliseconds, in the years 0000 to 9999.',
  },
  AQL_AMBIGUOUS_TYPE: {
    kind: 'invalid',
    status: 400,
    meaning:
      'A value may come from a decimal or timestamp column, and the query does not say how to treat it.',
  },
  AQL_USER_WARNING: {
    kind: 'invalid',
    status: 400,
    arango: 1594,
    meaning: 'The condition of a WARN() call was false.',
  },
  AQL_FAIL: {
    kind: 'invalid',
    status: 400,
    arango: 1569,
    meaning: 'The query called FAIL(), or the condition of an ASSERT() call was false.',
  },
  SQL_INVALID_STATEMENT: {
    kind: 'invalid',
    status: 400,
    meaning:
      'An SQL statement has a syntax error, a type error or an unknown name. details.sqlstate has the PostgreSQL error code.',
  },
  SQL_INVALID_DATA: {
    kind: 'invalid',
    status: 400,
    meaning:
      'An SQL statement met a value that it cannot process, as in a division by zero. details.sqlstate has the PostgreSQL error code.',
  },
  SQL_CONSTRAINT_VIOLATION: {
    kind: 'conflict',
    status: 409,
    meaning:
      'An SQL statement would violate a constraint. details.sqlstate has the PostgreSQL error code.',
  },
  SQL_INVALID_STATE: {
    kind: 'conflict',
    status: 409,
    meaning:
      'An SQL statement is not allowed in the current state of its transaction or of an object. details.sqlstate has the PostgreSQL error code.',
  },
  NOT_IMPLEMENTED: {
    kind: 'unsupported',
    status: 501,
    arango: 9,
    meaning: 'This version does not support the requested feature.',
  },
  QUERY_TIMEOUT: {
    kind: 'timeout',
    status: 408,
    arango: 1500,
    meaning: 'The query ran longer than maxRuntime, or than the setting limits.requestTimeoutMs.',
  },
  GRAPHQL_INVALID: {
    kind: 'invalid',
    status: 400,
    meaning: 'A GraphQL request has a syntax error, or does not fit the schema.',
  },
  INVALID_LIVE_QUERY: {
    kind: 'invalid',
    status: 400,
    meaning: 'A live query writes, or calls a function that depends on time or chance.',
  },
  QUERY_MEMORY: {
    kind: 'exhausted',
    status: 413,
    arango: 32,
    meaning:
      'The query needed more memory than memoryLimit, or more temporary files than query.spillBytesMax.',
  },
  QUERY_ROWS: {
    kind: 'exhausted',
    status: 413,
    arango: 32,
    meaning: 'The query produced more rows than maxRows.',
  },
  QUERY_INCOMPLETE: {
    kind: 'conflict',
    status: 409,
    meaning:
      'An SQL script, a procedure or a query with commitEvery stopped after a part of its work may have been committed.',
  },
  QUERY_KILLED: { kind: 'conflict', status: 410, arango: 1500, meaning: 'The query was killed.' },
  QUERY_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1591,
    meaning: 'No running query or SQL session has this id.',
  },
  CURSOR_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    arango: 1600,
    meaning: 'The cursor is exhausted, has expired or never existed.',
  },
  CURSOR_LOST: {
    kind: 'conflict',
    status: 410,
    retryable: true,
    arango: 1600,
    meaning: 'The node that held the cursor failed or was restarted. Run the query again.',
  },
  CURSOR_BUSY: {
    kind: 'conflict',
    status: 409,
    retryable: true,
    arango: 1601,
    meaning: 'Another request is reading this cursor.',
  },

  // Storage and lifecycle
  FILE_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    meaning: 'The file does not exist.',
  },
  DISK_FULL: {
    kind: 'exhausted',
    status: 507,
    retryable: true,
    meaning:
      'The disk is full. Writes that add data are rejected, but reads, backups and drops still work.',
  },
  DISK_IO: {
    kind: 'internal',
    status: 500,
    meaning: 'The operating system reported an input/output error.',
  },
  LOG_CORRUPT: {
    kind: 'corruption',
    status: 500,
    meaning:
      'The write-ahead log is corrupt before its last record. The error includes the file and offset.',
  },
  DATA_CORRUPT: {
    kind: 'corruption',
    status: 500,
    meaning: 'Stored data failed its checksum, or its file is missing. Run themisdb doctor.',
  },
  ENCRYPTION_KEY_MISSING: {
    kind: 'unavailable',
    status: 503,
    meaning:
      'This server does not have the key for the encrypted attributes. See the setting `encryptionKeys`.',
  },
  ENCRYPTION_KEY_DESTROYED: {
    kind: 'not-found',
    status: 410,
    meaning:
      'The keys of the namespace were destroyed, so its encrypted attributes can no longer be decrypted.',
  },
  FORMAT_UNKNOWN: {
    kind: 'unsupported',
    status: 500,
    meaning:
      'The data folder has a format that this version cannot read. The message explains how to proceed.',
  },
  UPGRADE_REFUSED: {
    kind: 'conflict',
    status: 409,
    meaning:
      'The upgrade cannot be finalized yet, because a node is down, is joining, or still runs the previous release.',
  },
  DATA_LOCKED: {
    kind: 'unavailable',
    status: 503,
    meaning: 'Another process has the data folder open.',
  },
  STORE_FAILED: {
    kind: 'unavailable',
    status: 503,
    meaning: 'The store stopped after a fatal error and must be restarted.',
  },
  SHUTTING_DOWN: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning: 'The server is shutting down. Retry later or on another node.',
  },
  RESTORE_INCOMPLETE: {
    kind: 'invalid',
    status: 400,
    meaning: 'A restore into the data folder did not finish. Delete the folder and restore again.',
  },
  FOLDER_NOT_EMPTY: {
    kind: 'invalid',
    status: 400,
    meaning: 'The target folder must be empty. Nothing was written.',
  },
  BACKUP_CORRUPT: {
    kind: 'corruption',
    status: 500,
    meaning: 'Part of the backup is corrupt. Restore from another copy.',
  },
  BACKUP_NOT_FOUND: {
    kind: 'not-found',
    status: 404,
    meaning: 'The backup target has no backup, or none from before the requested time.',
  },
  BACKUP_KEY_MISMATCH: {
    kind: 'invalid',
    status: 400,
    meaning:
      'The passphrase of a backup is wrong or missing, or one was given for a backup that is not encrypted.',
  },
  BACKUP_TARGET_FAILED: {
    kind: 'unavailable',
    status: 503,
    meaning:
      'The folder or S3 bucket for backups cannot be used. details.reason is denied, full, unavailable or invalid.',
  },
  CONFIG_INVALID: {
    kind: 'invalid',
    status: 400,
    meaning: 'A setting has an invalid value. The message says where it was set.',
  },
  UNSAFE_BIND: {
    kind: 'denied',
    status: 403,
    meaning:
      'Without certificates, the server listens only on loopback addresses. Create certificates with `themisdb secure`.',
  },
  CONNECTION_FAILED: {
    kind: 'unavailable',
    status: 503,
    retryable: true,
    meaning: 'The server could not be reached or closed the connection.',
  },
  PROTOCOL_ERROR: {
    kind: 'unavailable',
    status: 503,
    meaning:
      'Two nodes cannot communicate because of incompatible versions, different clusters or corrupt frames. See details.reason.',
  },
  INTERNAL: {
    kind: 'internal',
    status: 500,
    meaning: 'The request hit a bug in the server. Search the server log for the request id.',
  },
} as const;

export type ErrorCode = keyof typeof errorCatalog;

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(errorCatalog, code);
}

export function errorSpec(code: ErrorCode): ErrorSpec {
  return errorCatalog[code];
}

export interface ErrorFacts {
  /**
   * States the invalid input, its location and the allowed values. Must not contain row values, keys or
   * secrets.
   */
  readonly message: string;
  readonly details?: Readonly<Record<string, unknown>>;
  readonly position?: TextPosition;
  readonly retryAfterMs?: number;
  readonly cause?: unknown;
}

/**
 * Creates an operational error. Its kind and retryability come from the catalog.
 *
 * @example
 * throw themisError('COLLECTION_NOT_FOUND', { message: `collection ${name} does not exist` });
 */
export function themisError(code: ErrorCode, facts: ErrorFacts): ThemisError {
  const spec = errorSpec(code);
  const details =
    spec.arango === undefined ? facts.details : { ...facts.details, arangoErrorNum: spec.arango };
  return new ThemisError({
    code,
    kind: spec.kind,
    retryable: spec.retryable ?? false,
    message: facts.message,
    details,
    position: facts.position,
    retryAfterMs: facts.retryAfterMs,
    cause: facts.cause,
  });
}
