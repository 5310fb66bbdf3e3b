package org.themisdb;

import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * All ThemisDB error codes. Generated from packages/protocol/src/errors.ts by
 * {@code UPDATE_DOCS=1 npx vitest run tools/generate}.
 */
public enum ErrorCode {
  /** The request is malformed. The message identifies the problem. */
  BAD_REQUEST(ErrorKind.INVALID, false),

  /** The body is not valid JSON (RFC 8259). The error includes the position. */
  BAD_JSON(ErrorKind.INVALID, false),

  /** The text is not well-formed UTF-8, or contains a lone surrogate. */
  BAD_UTF8(ErrorKind.INVALID, false),

  /**
   * A number exceeds the range of a double, or an integer needs more than 64 bits and would
   * lose digits. Send it as a string.
   */
  NUMBER_OUT_OF_RANGE(ErrorKind.INVALID, false),

  /** An object contains the same attribute twice. */
  DUPLICATE_ATTRIBUTE(ErrorKind.INVALID, false),

  /** The request contains a field that the route does not accept. */
  UNKNOWN_FIELD(ErrorKind.INVALID, false),

  /** A field has the wrong type, or its value is out of range. */
  INVALID_FIELD(ErrorKind.INVALID, false),

  /** The route does not accept this content type. */
  UNSUPPORTED_MEDIA_TYPE(ErrorKind.INVALID, false),

  /** The route cannot produce any of the formats in the Accept header. */
  NOT_ACCEPTABLE(ErrorKind.INVALID, false),

  /** The body exceeds the size limit. */
  BODY_TOO_LARGE(ErrorKind.EXHAUSTED, false),

  /** A document or request exceeds a limit. The message names the limit. */
  LIMIT_EXCEEDED(ErrorKind.INVALID, false),

  /** No route matches the path. */
  ROUTE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The route does not support this HTTP method. */
  METHOD_NOT_ALLOWED(ErrorKind.INVALID, false),

  /** The request did not finish within its deadline. */
  REQUEST_TIMEOUT(ErrorKind.TIMEOUT, true),

  /** The client cancelled the request before it finished. */
  REQUEST_CANCELLED(ErrorKind.CONFLICT, false),

  /** The server is overloaded or a rate limit was reached. Retry after the given delay. */
  TOO_MANY_REQUESTS(ErrorKind.EXHAUSTED, true),

  /**
   * The server does not allow the host name or origin of the request. See the settings `hosts`
   * and `origins`.
   */
  HOST_NOT_ALLOWED(ErrorKind.DENIED, false),

  /** The request has no valid credentials. Log in again, or send a valid API key. */
  UNAUTHENTICATED(ErrorKind.DENIED, false),

  /** The caller lacks a required permission. The message names it. */
  PERMISSION_DENIED(ErrorKind.DENIED, false),

  /** A request that changes a secured cluster must be signed by an operator. */
  SIGNATURE_REQUIRED(ErrorKind.DENIED, false),

  /**
   * The signature does not match the request, has expired, or was made with an untrusted
   * certificate.
   */
  SIGNATURE_INVALID(ErrorKind.DENIED, false),

  /** The operator certificate lacks a required capability. The message names it. */
  CAPABILITY_DENIED(ErrorKind.DENIED, false),

  /** This signed request was already accepted and will not be executed again. */
  REQUEST_REPLAYED(ErrorKind.CONFLICT, false),

  /** The user or API key does not exist. */
  USER_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A user with this name already exists. */
  USER_EXISTS(ErrorKind.CONFLICT, false),

  /** The role does not exist. */
  ROLE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /**
   * A role cannot be removed while it is granted to a user or an API key, nor a user who has
   * objects or privileges in SQL.
   */
  ROLE_IN_USE(ErrorKind.CONFLICT, false),

  /** A revocation is committed, but a node that is cut off may still apply the old rights. */
  REVOCATION_INCOMPLETE(ErrorKind.CONFLICT, false),

  /** The change would leave no user who can manage users. Create another administrator first. */
  LAST_ADMIN(ErrorKind.CONFLICT, false),

  /** The value is not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}. */
  INVALID_URN(ErrorKind.INVALID, false),

  /** A name does not follow the naming rules. */
  INVALID_NAME(ErrorKind.INVALID, false),

  /** A _key must be a string of 1 to 254 bytes. */
  INVALID_KEY(ErrorKind.INVALID, false),

  /**
   * The value of a shard key must be a string or an integer of 1 to 128 bytes, and the _key
   * must begin with that value.
   */
  INVALID_SHARD_KEY(ErrorKind.INVALID, false),

  /** The model in the URN differs from the model of the collection. */
  MODEL_MISMATCH(ErrorKind.INVALID, false),

  /** The namespace does not exist. */
  NAMESPACE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The entity is not in the namespace of the request. */
  NAMESPACE_MISMATCH(ErrorKind.DENIED, false),

  /** The collection does not exist in this namespace. */
  COLLECTION_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A document must be an object. */
  INVALID_DOCUMENT(ErrorKind.INVALID, false),

  /**
   * A time series point needs a time in milliseconds, a finite numeric value, and tags that
   * are strings, numbers or booleans.
   */
  INVALID_POINT(ErrorKind.INVALID, false),

  /** The point is older than the retention period of the collection. */
  POINT_TOO_OLD(ErrorKind.INVALID, false),

  /** A collection with this name already exists. */
  COLLECTION_EXISTS(ErrorKind.CONFLICT, false),

  /** The named graph does not exist in this namespace. */
  GRAPH_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A graph with this name but a different definition already exists. */
  GRAPH_EXISTS(ErrorKind.CONFLICT, false),

  /** The graph definition is invalid. The message identifies the problem. */
  INVALID_GRAPH(ErrorKind.INVALID, false),

  /**
   * A vector must be an array of finite numbers whose length is the dimension of the index.
   * With the cosine metric, a query vector must not be all zeros.
   */
  INVALID_VECTOR(ErrorKind.INVALID, false),

  /**
   * A text or vector index is being built on this replica, because the replica is new or the
   * index was damaged. A search waits for up to ten seconds. The details report the progress.
   */
  INDEX_LOADING(ErrorKind.UNAVAILABLE, true),

  /** The process has no memory left for the latest vectors of an index. */
  INDEX_MEMORY_EXCEEDED(ErrorKind.EXHAUSTED, false),

  /** The index does not exist. */
  INDEX_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** An index with this name but a different definition already exists. */
  INDEX_EXISTS(ErrorKind.CONFLICT, false),

  /** The index definition is invalid, or the index type is not supported. */
  INVALID_INDEX(ErrorKind.INVALID, false),

  /** The named analyzer does not exist in this namespace. */
  ANALYZER_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** An analyzer with this name but a different definition already exists. */
  ANALYZER_EXISTS(ErrorKind.CONFLICT, false),

  /**
   * The text analyzer is unknown, or its definition is invalid. The message lists the
   * available analyzers.
   */
  INVALID_ANALYZER(ErrorKind.INVALID, false),

  /** No entity has this key. */
  ENTITY_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** An entity with this _key already exists. */
  KEY_EXISTS(ErrorKind.CONFLICT, false),

  /** Another entity has the same value in a unique index. */
  UNIQUE_VIOLATION(ErrorKind.CONFLICT, false),

  /** The current version of the entity does not satisfy If-Match, If-None-Match or _rev. */
  PRECONDITION_FAILED(ErrorKind.CONFLICT, false),

  /** A system attribute (_key, _id, _rev, _urn) or a shard key cannot be changed. */
  IMMUTABLE_ATTRIBUTE(ErrorKind.INVALID, false),

  /**
   * An edge needs _from and _to of the form collection/key, and both collections must be
   * allowed by its named graph.
   */
  INVALID_EDGE(ErrorKind.INVALID, false),

  /** The document does not conform to the schema of its collection. */
  SCHEMA_VIOLATION(ErrorKind.INVALID, false),

  /** The schema is invalid or uses an unsupported keyword. */
  INVALID_SCHEMA(ErrorKind.INVALID, false),

  /**
   * A collection cannot be dropped, renamed or truncated while another object of SQL, such as
   * a view or a trigger, depends on it.
   */
  COLLECTION_IN_USE(ErrorKind.CONFLICT, false),

  /**
   * A foreign key refers to a row that does not exist, or the removed data is still
   * referenced.
   */
  FOREIGN_KEY_VIOLATION(ErrorKind.CONFLICT, false),

  /**
   * A concurrent transaction changed data that this transaction read or wrote. Retry the
   * transaction.
   */
  WRITE_CONFLICT(ErrorKind.CONFLICT, true),

  /** The transaction has ended, has expired or never existed. */
  TRANSACTION_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The transaction was already committed or rolled back. */
  TRANSACTION_ENDED(ErrorKind.CONFLICT, false),

  /**
   * The node that held the transaction failed or lost its leadership. No changes were
   * committed. Retry the transaction.
   */
  TRANSACTION_LOST(ErrorKind.CONFLICT, true),

  /** The writes of the transaction exceed the limit. Split it into smaller transactions. */
  TRANSACTION_TOO_LARGE(ErrorKind.EXHAUSTED, false),

  /** The idempotency key was already used with a different request. */
  IDEMPOTENCY_MISMATCH(ErrorKind.CONFLICT, false),

  /**
   * The shard that would store the idempotency record has no leader, and the request was not
   * started. Append `@` and `details.ring_token` to the key, and send the request again. Only
   * a request with `X-Themis-First-Attempt` gets this error, and the SDKs handle it.
   */
  IDEMPOTENCY_SHARD_DOWN(ErrorKind.CONFLICT, false),

  /** The read timestamp is older than the retained history. */
  SNAPSHOT_TOO_OLD(ErrorKind.INVALID, false),

  /** The read timestamp is in the future. */
  SNAPSHOT_IN_FUTURE(ErrorKind.INVALID, false),

  /**
   * The changes after this resume token are no longer retained. Reload the data and start a
   * new feed.
   */
  CHANGES_TRIMMED(ErrorKind.NOT_FOUND, false),

  /**
   * This node is not the leader of the shard, and the write was not applied. Retry, or send
   * the request to the leader named in the error.
   */
  NOT_LEADER(ErrorKind.UNAVAILABLE, true),

  /**
   * The leader of the shard could not be reached in time. The request had no effect and can be
   * retried.
   */
  NO_LEADER(ErrorKind.UNAVAILABLE, true),

  /**
   * The server cannot fetch the keys of the OIDC issuer, so it cannot tell whether the token
   * is valid.
   */
  ISSUER_UNAVAILABLE(ErrorKind.UNAVAILABLE, true),

  /**
   * The metadata store failed or timed out. Data is still served, but the topology cannot be
   * changed.
   */
  METADATA_UNAVAILABLE(ErrorKind.UNAVAILABLE, true),

  /**
   * The membership change would leave too few replicas or names an unknown replica, or another
   * change is in progress.
   */
  MEMBER_CHANGE_REFUSED(ErrorKind.CONFLICT, false),

  /**
   * The token ranges cannot be moved: a shard is unknown, another move is in progress, or a
   * node is full or unreachable.
   */
  MOVE_REFUSED(ErrorKind.CONFLICT, false),

  /**
   * The cluster is a standby, or a primary that has handed over to its standby. Write to the
   * primary.
   */
  READ_ONLY(ErrorKind.CONFLICT, false),

  /** No job has this name or number. Only the last twenty jobs of each type are kept. */
  JOB_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /**
   * The metadata store was emptied or rolled back, or belongs to another cluster. Data is
   * still served, but the cluster cannot be changed.
   */
  METADATA_MISMATCH(ErrorKind.CONFLICT, false),

  /**
   * The node lost its data or was started with a different disk. Remove it from the cluster
   * and add it again.
   */
  REPLICA_DATA_LOST(ErrorKind.CORRUPTION, false),

  /**
   * The snapshot that a replica requested is no longer available. The replica requests a new
   * one.
   */
  SNAPSHOT_GONE(ErrorKind.UNAVAILABLE, true),

  /**
   * The write may or may not have been committed. Check the data before retrying, or use an
   * idempotency key.
   */
  UNKNOWN_OUTCOME(ErrorKind.UNAVAILABLE, false),

  /** The query has a syntax error. The error includes the position. */
  AQL_PARSE(ErrorKind.INVALID, false),

  /** The query is empty. */
  AQL_EMPTY(ErrorKind.INVALID, false),

  /** The query is too long or too deeply nested. */
  AQL_TOO_DEEP(ErrorKind.INVALID, false),

  /** A number in the query, or a computed result, is out of range. */
  AQL_NUMBER_OUT_OF_RANGE(ErrorKind.INVALID, false),

  /** A query, an index or a schema change names a column that the relational collection lacks. */
  UNKNOWN_COLUMN(ErrorKind.INVALID, false),

  /** A name is neither a variable in scope nor a collection. */
  AQL_UNKNOWN_VARIABLE(ErrorKind.INVALID, false),

  /** A variable with this name is already in scope. */
  AQL_VARIABLE_REDECLARED(ErrorKind.INVALID, false),

  /** A collection is used where a value is expected. */
  AQL_COLLECTION_IN_EXPRESSION(ErrorKind.INVALID, false),

  /** FOR expects a collection or an array, or a function expects an array. */
  AQL_ARRAY_EXPECTED(ErrorKind.INVALID, false),

  /** The function does not exist. */
  AQL_UNKNOWN_FUNCTION(ErrorKind.INVALID, false),

  /** A function was called with the wrong number of arguments. */
  AQL_FUNCTION_ARGUMENTS(ErrorKind.INVALID, false),

  /** An AGGREGATE expression is not a call of an aggregate function. */
  AQL_INVALID_AGGREGATE(ErrorKind.INVALID, false),

  /** A bind parameter of the query has no value. */
  AQL_BIND_MISSING(ErrorKind.INVALID, false),

  /** A value was supplied for a bind parameter that the query does not use. */
  AQL_BIND_UNUSED(ErrorKind.INVALID, false),

  /** The value of a bind parameter has the wrong type. */
  AQL_BIND_TYPE(ErrorKind.INVALID, false),

  /** A clause, option or function received an invalid value. */
  AQL_INVALID_ARGUMENT(ErrorKind.INVALID, false),

  /** An option of a clause is unknown or has the wrong type. */
  AQL_INVALID_OPTION(ErrorKind.INVALID, false),

  /** The query reads a collection after modifying it. Split it into separate queries. */
  AQL_ACCESS_AFTER_MODIFICATION(ErrorKind.INVALID, false),

  /** The collection has the wrong type for this operation. */
  AQL_COLLECTION_TYPE(ErrorKind.INVALID, false),

  /** The index that a hint forces cannot be used for this query. */
  AQL_INDEX_HINT(ErrorKind.INVALID, false),

  /** A warning was raised while failOnWarning is set. */
  AQL_WARNING(ErrorKind.INVALID, false),

  /** The regular expression is malformed or uses an unsupported construct. */
  AQL_INVALID_REGEX(ErrorKind.INVALID, false),

  /** Division by zero. */
  AQL_DIVISION_BY_ZERO(ErrorKind.INVALID, false),

  /** A function argument has an invalid type or value. */
  AQL_INVALID_ARGUMENT_TYPE(ErrorKind.INVALID, false),

  /** An arithmetic operation encountered a value that is not a number. */
  AQL_INVALID_ARITHMETIC(ErrorKind.INVALID, false),

  /** A date must be an ISO 8601 string or a number of milliseconds, in the years 0000 to 9999. */
  AQL_INVALID_DATE(ErrorKind.INVALID, false),

  /**
   * A value may come from a decimal or timestamp column, and the query does not say how to
   * treat it.
   */
  AQL_AMBIGUOUS_TYPE(ErrorKind.INVALID, false),

  /** The condition of a WARN() call was false. */
  AQL_USER_WARNING(ErrorKind.INVALID, false),

  /** The query called FAIL(), or the condition of an ASSERT() call was false. */
  AQL_FAIL(ErrorKind.INVALID, false),

  /**
   * An SQL statement has a syntax error, a type error or an unknown name. details.sqlstate has
   * the PostgreSQL error code.
   */
  SQL_INVALID_STATEMENT(ErrorKind.INVALID, false),

  /**
   * An SQL statement met a value that it cannot process, as in a division by zero.
   * details.sqlstate has the PostgreSQL error code.
   */
  SQL_INVALID_DATA(ErrorKind.INVALID, false),

  /**
   * An SQL statement would violate a constraint. details.sqlstate has the PostgreSQL error
   * code.
   */
  SQL_CONSTRAINT_VIOLATION(ErrorKind.CONFLICT, false),

  /**
   * An SQL statement is not allowed in the current state of its transaction or of an object.
   * details.sqlstate has the PostgreSQL error code.
   */
  SQL_INVALID_STATE(ErrorKind.CONFLICT, false),

  /** This version does not support the requested feature. */
  NOT_IMPLEMENTED(ErrorKind.UNSUPPORTED, false),

  /** The query ran longer than maxRuntime, or than the setting limits.requestTimeoutMs. */
  QUERY_TIMEOUT(ErrorKind.TIMEOUT, false),

  /** A GraphQL request has a syntax error, or does not fit the schema. */
  GRAPHQL_INVALID(ErrorKind.INVALID, false),

  /** A live query writes, or calls a function that depends on time or chance. */
  INVALID_LIVE_QUERY(ErrorKind.INVALID, false),

  /**
   * The query needed more memory than memoryLimit, or more temporary files than
   * query.spillBytesMax.
   */
  QUERY_MEMORY(ErrorKind.EXHAUSTED, false),

  /** The query produced more rows than maxRows. */
  QUERY_ROWS(ErrorKind.EXHAUSTED, false),

  /**
   * An SQL script, a procedure or a query with commitEvery stopped after a part of its work
   * may have been committed.
   */
  QUERY_INCOMPLETE(ErrorKind.CONFLICT, false),

  /** The query was killed. */
  QUERY_KILLED(ErrorKind.CONFLICT, false),

  /** No running query or SQL session has this id. */
  QUERY_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The cursor is exhausted, has expired or never existed. */
  CURSOR_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The node that held the cursor failed or was restarted. Run the query again. */
  CURSOR_LOST(ErrorKind.CONFLICT, true),

  /** Another request is reading this cursor. */
  CURSOR_BUSY(ErrorKind.CONFLICT, true),

  /** The file does not exist. */
  FILE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /**
   * The disk is full. Writes that add data are rejected, but reads, backups and drops still
   * work.
   */
  DISK_FULL(ErrorKind.EXHAUSTED, true),

  /** The operating system reported an input/output error. */
  DISK_IO(ErrorKind.INTERNAL, false),

  /**
   * The write-ahead log is corrupt before its last record. The error includes the file and
   * offset.
   */
  LOG_CORRUPT(ErrorKind.CORRUPTION, false),

  /** Stored data failed its checksum, or its file is missing. Run themisdb doctor. */
  DATA_CORRUPT(ErrorKind.CORRUPTION, false),

  /**
   * This server does not have the key for the encrypted attributes. See the setting
   * `encryptionKeys`.
   */
  ENCRYPTION_KEY_MISSING(ErrorKind.UNAVAILABLE, false),

  /**
   * The keys of the namespace were destroyed, so its encrypted attributes can no longer be
   * decrypted.
   */
  ENCRYPTION_KEY_DESTROYED(ErrorKind.NOT_FOUND, false),

  /**
   * The data folder has a format that this version cannot read. The message explains how to
   * proceed.
   */
  FORMAT_UNKNOWN(ErrorKind.UNSUPPORTED, false),

  /**
   * The upgrade cannot be finalized yet, because a node is down, is joining, or still runs the
   * previous release.
   */
  UPGRADE_REFUSED(ErrorKind.CONFLICT, false),

  /** Another process has the data folder open. */
  DATA_LOCKED(ErrorKind.UNAVAILABLE, false),

  /** The store stopped after a fatal error and must be restarted. */
  STORE_FAILED(ErrorKind.UNAVAILABLE, false),

  /** The server is shutting down. Retry later or on another node. */
  SHUTTING_DOWN(ErrorKind.UNAVAILABLE, true),

  /** A restore into the data folder did not finish. Delete the folder and restore again. */
  RESTORE_INCOMPLETE(ErrorKind.INVALID, false),

  /** The target folder must be empty. Nothing was written. */
  FOLDER_NOT_EMPTY(ErrorKind.INVALID, false),

  /** Part of the backup is corrupt. Restore from another copy. */
  BACKUP_CORRUPT(ErrorKind.CORRUPTION, false),

  /** The backup target has no backup, or none from before the requested time. */
  BACKUP_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /**
   * The passphrase of a backup is wrong or missing, or one was given for a backup that is not
   * encrypted.
   */
  BACKUP_KEY_MISMATCH(ErrorKind.INVALID, false),

  /**
   * The folder or S3 bucket for backups cannot be used. details.reason is denied, full,
   * unavailable or invalid.
   */
  BACKUP_TARGET_FAILED(ErrorKind.UNAVAILABLE, false),

  /** A setting has an invalid value. The message says where it was set. */
  CONFIG_INVALID(ErrorKind.INVALID, false),

  /**
   * Without certificates, the server listens only on loopback addresses. Create certificates
   * with `themisdb secure`.
   */
  UNSAFE_BIND(ErrorKind.DENIED, false),

  /** The server could not be reached or closed the connection. */
  CONNECTION_FAILED(ErrorKind.UNAVAILABLE, true),

  /**
   * Two nodes cannot communicate because of incompatible versions, different clusters or
   * corrupt frames. See details.reason.
   */
  PROTOCOL_ERROR(ErrorKind.UNAVAILABLE, false),

  /** The request hit a bug in the server. Search the server log for the request id. */
  INTERNAL(ErrorKind.INTERNAL, false);

  private static final Map<String, ErrorCode> byName =
      Arrays.stream(values()).collect(Collectors.toMap(Enum::name, Function.identity()));

  private final ErrorKind kind;
  private final boolean isRetryable;

  ErrorCode(ErrorKind kind, boolean isRetryable) {
    this.kind = kind;
    this.isRetryable = isRetryable;
  }

  static Optional<ErrorCode> find(String name) {
    return Optional.ofNullable(byName.get(name));
  }

  public ErrorKind kind() {
    return kind;
  }

  /** Whether the same call may succeed later without being changed. */
  public boolean isRetryable() {
    return isRetryable;
  }
}
