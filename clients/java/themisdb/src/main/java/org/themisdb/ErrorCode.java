package org.themisdb;

import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Every error a client can meet. Made from packages/protocol/src/errors.ts by
 * {@code UPDATE_DOCS=1 npx vitest run packages/server/src/reference}.
 */
public enum ErrorCode {
  /** The request is malformed; the message says where. */
  BAD_REQUEST(ErrorKind.INVALID, false),

  /** The body is not valid JSON (RFC 8259); the position is given. */
  BAD_JSON(ErrorKind.INVALID, false),

  /** The text is not well-formed UTF-8, or holds a lone surrogate. */
  BAD_UTF8(ErrorKind.INVALID, false),

  /**
   * A number is past the doubles, or an integer beyond 64 bits that would lose digits; send it
   * as a string.
   */
  NUMBER_OUT_OF_RANGE(ErrorKind.INVALID, false),

  /** An object names the same attribute twice. */
  DUPLICATE_ATTRIBUTE(ErrorKind.INVALID, false),

  /** The request has a field the route does not know. */
  UNKNOWN_FIELD(ErrorKind.INVALID, false),

  /** A field has a value of the wrong type or outside its limits. */
  INVALID_FIELD(ErrorKind.INVALID, false),

  /** The content type is not one the route reads. */
  UNSUPPORTED_MEDIA_TYPE(ErrorKind.INVALID, false),

  /** None of the formats asked for can be produced. */
  NOT_ACCEPTABLE(ErrorKind.INVALID, false),

  /** The body is larger than the limit. */
  BODY_TOO_LARGE(ErrorKind.EXHAUSTED, false),

  /** A document or request goes beyond a limit named in the message. */
  LIMIT_EXCEEDED(ErrorKind.INVALID, false),

  /** No such route. */
  ROUTE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The route does not take this method. */
  METHOD_NOT_ALLOWED(ErrorKind.INVALID, false),

  /** The request did not finish within its deadline. */
  REQUEST_TIMEOUT(ErrorKind.TIMEOUT, true),

  /** The caller gave the request up before it was finished. */
  REQUEST_CANCELLED(ErrorKind.CONFLICT, false),

  /** Too much work at once; try again after the given time. */
  TOO_MANY_REQUESTS(ErrorKind.EXHAUSTED, true),

  /** The request came by a host name or origin this server does not answer to. */
  HOST_NOT_ALLOWED(ErrorKind.DENIED, false),

  /**
   * The request has no valid credentials: log in again, or send an API key that exists and has
   * not expired.
   */
  UNAUTHENTICATED(ErrorKind.DENIED, false),

  /** The caller may not do this; the message names the permission that is missing. */
  PERMISSION_DENIED(ErrorKind.DENIED, false),

  /** A secured cluster is changed only by requests that an operator has signed. */
  SIGNATURE_REQUIRED(ErrorKind.DENIED, false),

  /** The signature does not fit the request, is too old, or its certificate does not count. */
  SIGNATURE_INVALID(ErrorKind.DENIED, false),

  /** The certificate of the operator lacks a capability; the message names it. */
  CAPABILITY_DENIED(ErrorKind.DENIED, false),

  /** This signed order was accepted before, and is not carried out again. */
  ORDER_REPEATED(ErrorKind.CONFLICT, false),

  /** No user or API key of this name. */
  USER_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A user of this name exists. */
  USER_EXISTS(ErrorKind.CONFLICT, false),

  /** No role of this name. */
  ROLE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A role cannot be removed while a user or an API key has it. */
  ROLE_IN_USE(ErrorKind.CONFLICT, false),

  /** Without this user nobody could manage users any more; make another administrator first. */
  LAST_ADMIN(ErrorKind.CONFLICT, false),

  /** Not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}. */
  INVALID_URN(ErrorKind.INVALID, false),

  /** A name does not follow the naming rules. */
  INVALID_NAME(ErrorKind.INVALID, false),

  /** A _key must be a string of 1 to 254 bytes. */
  INVALID_KEY(ErrorKind.INVALID, false),

  /** The URN names another model than the collection has. */
  MODEL_MISMATCH(ErrorKind.INVALID, false),

  /** No such namespace. */
  NAMESPACE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The entity belongs to another namespace than the request. */
  NAMESPACE_MISMATCH(ErrorKind.DENIED, false),

  /** No such collection in the namespace. */
  COLLECTION_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A document must be an object. */
  INVALID_DOCUMENT(ErrorKind.INVALID, false),

  /**
   * A point of a time series needs a time in milliseconds, a finite number as value, and tags
   * that are strings, numbers or booleans.
   */
  INVALID_POINT(ErrorKind.INVALID, false),

  /** The point is older than the collection keeps points. */
  POINT_TOO_OLD(ErrorKind.INVALID, false),

  /** A collection of that name exists already. */
  COLLECTION_EXISTS(ErrorKind.CONFLICT, false),

  /** No such named graph in the namespace. */
  GRAPH_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** A graph of that name with another definition exists already. */
  GRAPH_EXISTS(ErrorKind.CONFLICT, false),

  /** The definition of the graph is wrong; the message says where. */
  INVALID_GRAPH(ErrorKind.INVALID, false),

  /**
   * A vector is not what it has to be: an array of finite numbers, as many as the index says,
   * and for cosine not all zero.
   */
  INVALID_VECTOR(ErrorKind.INVALID, false),

  /**
   * An index is still being loaded into memory after a start, and the search has waited ten
   * seconds for it. The details say how far it is.
   */
  INDEX_LOADING(ErrorKind.UNAVAILABLE, true),

  /** An index that lives in memory has no room for all entities, so it answers no searches. */
  INDEX_OVER_MEMORY(ErrorKind.EXHAUSTED, false),

  /** No such index. */
  INDEX_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** An index of that name with another definition exists already. */
  INDEX_EXISTS(ErrorKind.CONFLICT, false),

  /** The index definition is wrong or of an unsupported kind. */
  INVALID_INDEX(ErrorKind.INVALID, false),

  /** No such named analyzer in the namespace. */
  ANALYZER_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** An analyzer of that name with another definition exists already. */
  ANALYZER_EXISTS(ErrorKind.CONFLICT, false),

  /**
   * There is no such analyzer of texts, or its definition is wrong; the message says which
   * there are.
   */
  INVALID_ANALYZER(ErrorKind.INVALID, false),

  /** No entity with that key. */
  ENTITY_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** An entity with that _key exists already. */
  KEY_EXISTS(ErrorKind.CONFLICT, false),

  /** Another entity has the same value in a unique index. */
  UNIQUE_VIOLATION(ErrorKind.CONFLICT, false),

  /** If-Match, If-None-Match or _rev does not fit the current version. */
  PRECONDITION_FAILED(ErrorKind.CONFLICT, false),

  /** A system attribute (_key, _id, _rev, _urn) cannot be changed. */
  IMMUTABLE_ATTRIBUTE(ErrorKind.INVALID, false),

  /**
   * An edge needs _from and _to of the form collection/key, in collections that its named
   * graph connects.
   */
  INVALID_EDGE(ErrorKind.INVALID, false),

  /** The document does not follow the schema of its collection. */
  SCHEMA_VIOLATION(ErrorKind.INVALID, false),

  /** The schema itself is wrong or uses an unsupported keyword. */
  INVALID_SCHEMA(ErrorKind.INVALID, false),

  /** A foreign key would point to nothing, or what is removed is still referenced. */
  FOREIGN_KEY_VIOLATION(ErrorKind.CONFLICT, false),

  /** Another transaction changed what this one read or wrote; run it again. */
  WRITE_CONFLICT(ErrorKind.CONFLICT, true),

  /** No such open transaction: it ended, expired or never was. */
  TRANSACTION_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The transaction was already committed or rolled back. */
  TRANSACTION_ENDED(ErrorKind.CONFLICT, false),

  /**
   * The node that held the transaction is gone or leads no more: nothing of it was done; begin
   * it again.
   */
  TRANSACTION_LOST(ErrorKind.CONFLICT, true),

  /** The transaction holds more writes than allowed; split it. */
  TRANSACTION_TOO_LARGE(ErrorKind.EXHAUSTED, false),

  /** The idempotency key was used before with another request. */
  IDEMPOTENCY_MISMATCH(ErrorKind.CONFLICT, false),

  /** The moment asked for is before the start of retained history. */
  SNAPSHOT_TOO_OLD(ErrorKind.INVALID, false),

  /** The moment asked for has not happened yet. */
  SNAPSHOT_IN_FUTURE(ErrorKind.INVALID, false),

  /** The changes after that token are no longer kept; read the data anew. */
  CHANGES_TRIMMED(ErrorKind.NOT_FOUND, false),

  /**
   * The node does not lead the shard and the write was not done; try again, or ask the leader
   * named.
   */
  NOT_LEADER(ErrorKind.UNAVAILABLE, true),

  /**
   * No leader of the shard could be reached in time; the request had no effect and may be
   * repeated.
   */
  NO_LEADER(ErrorKind.UNAVAILABLE, true),

  /**
   * The metadata store failed or did not answer in time. Data is still served; changes of the
   * topology have to wait.
   */
  METADATA_UNAVAILABLE(ErrorKind.UNAVAILABLE, true),

  /**
   * The change of members would leave too few replicas, names an unknown one, or another is
   * under way.
   */
  MEMBER_CHANGE_REFUSED(ErrorKind.CONFLICT, false),

  /**
   * Ranges of tokens cannot move like that: a shard is unknown, others are still moving, or a
   * node is full or does not answer.
   */
  MOVE_REFUSED(ErrorKind.CONFLICT, false),

  /** There is no job with this number; the last twenty are kept. */
  JOB_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /**
   * The metadata store was emptied or set back, or belongs to another cluster. Data is served,
   * but the cluster cannot be changed.
   */
  METADATA_MISMATCH(ErrorKind.CONFLICT, false),

  /**
   * The node lost its disk or was started on another one; remove it from the cluster and add
   * it again.
   */
  REPLICA_FORGOTTEN(ErrorKind.CORRUPTION, false),

  /** The state a replica wanted to fetch is not held any more; it asks for another. */
  SNAPSHOT_GONE(ErrorKind.UNAVAILABLE, true),

  /**
   * The write may or may not have happened; read before writing again, or use an idempotency
   * key.
   */
  UNKNOWN_OUTCOME(ErrorKind.UNAVAILABLE, false),

  /** The query text is not AQL; the position is given. */
  AQL_PARSE(ErrorKind.INVALID, false),

  /** The query is empty. */
  AQL_EMPTY(ErrorKind.INVALID, false),

  /** The query nests deeper or is longer than allowed. */
  AQL_TOO_DEEP(ErrorKind.INVALID, false),

  /** A number in the query, or a result, is past what numbers can be. */
  AQL_NUMBER_OUT_OF_RANGE(ErrorKind.INVALID, false),

  /** A name is neither a variable in scope nor a collection. */
  AQL_UNKNOWN_VARIABLE(ErrorKind.INVALID, false),

  /** A variable of that name is in scope already. */
  AQL_VARIABLE_REDECLARED(ErrorKind.INVALID, false),

  /** A collection stands where a value is needed. */
  AQL_COLLECTION_IN_EXPRESSION(ErrorKind.INVALID, false),

  /** FOR was given something that is neither a collection nor an array, or a function no array. */
  AQL_ARRAY_EXPECTED(ErrorKind.INVALID, false),

  /** No such function. */
  AQL_UNKNOWN_FUNCTION(ErrorKind.INVALID, false),

  /** A function was called with a wrong number of arguments. */
  AQL_FUNCTION_ARGUMENTS(ErrorKind.INVALID, false),

  /** AGGREGATE was given something that is no aggregate function. */
  AQL_INVALID_AGGREGATE(ErrorKind.INVALID, false),

  /** A bind parameter of the query has no value. */
  AQL_BIND_MISSING(ErrorKind.INVALID, false),

  /** A value was given for a bind parameter the query does not have. */
  AQL_BIND_UNUSED(ErrorKind.INVALID, false),

  /** A bind parameter has a value of the wrong type for its place. */
  AQL_BIND_TYPE(ErrorKind.INVALID, false),

  /** A clause, option or function got a value it cannot work with. */
  AQL_INVALID_ARGUMENT(ErrorKind.INVALID, false),

  /** A clause has an option it does not know or of the wrong type. */
  AQL_INVALID_OPTION(ErrorKind.INVALID, false),

  /** A query reads a collection after having modified it; split the query. */
  AQL_ACCESS_AFTER_MODIFICATION(ErrorKind.INVALID, false),

  /** A collection is of the wrong type for this use. */
  AQL_COLLECTION_TYPE(ErrorKind.INVALID, false),

  /** The index forced by a hint cannot be used here. */
  AQL_INDEX_HINT(ErrorKind.INVALID, false),

  /** A warning was raised while failOnWarning is set. */
  AQL_WARNING(ErrorKind.INVALID, false),

  /** The regular expression is malformed or uses an unsupported construct. */
  AQL_INVALID_REGEX(ErrorKind.INVALID, false),

  /** Division by zero. */
  AQL_DIVISION_BY_ZERO(ErrorKind.INVALID, false),

  /** A function got an argument of a type or value it cannot work with. */
  AQL_INVALID_ARGUMENT_TYPE(ErrorKind.INVALID, false),

  /** A calculation met a value that is no number. */
  AQL_INVALID_ARITHMETIC(ErrorKind.INVALID, false),

  /** Not a date: an ISO 8601 string or milliseconds, in the years 0000 to 9999. */
  AQL_INVALID_DATE(ErrorKind.INVALID, false),

  /** The query called WARN() with a condition that did not hold. */
  AQL_USER_WARNING(ErrorKind.INVALID, false),

  /** The query called FAIL() or an ASSERT() did not hold. */
  AQL_FAIL(ErrorKind.INVALID, false),

  /** Understood, but not supported by this version. */
  NOT_IMPLEMENTED(ErrorKind.UNSUPPORTED, false),

  /** The query ran longer than maxRuntime. */
  QUERY_TIMEOUT(ErrorKind.TIMEOUT, false),

  /** The query needed more memory than memoryLimit. */
  QUERY_MEMORY(ErrorKind.EXHAUSTED, false),

  /** The query produced more rows than maxRows. */
  QUERY_ROWS(ErrorKind.EXHAUSTED, false),

  /** The query was killed. */
  QUERY_KILLED(ErrorKind.CONFLICT, false),

  /** No running query with that id. */
  QUERY_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** No such cursor: it was read to the end, expired or never was. */
  CURSOR_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** The node that held the cursor is gone or was started anew; run the query again. */
  CURSOR_LOST(ErrorKind.CONFLICT, true),

  /** Another request is reading this cursor. */
  CURSOR_BUSY(ErrorKind.CONFLICT, true),

  /** A file named by the caller does not exist. */
  FILE_NOT_FOUND(ErrorKind.NOT_FOUND, false),

  /** No space left on the device: writes are refused, reads go on. */
  DISK_FULL(ErrorKind.EXHAUSTED, true),

  /** The operating system reported an input/output error. */
  DISK_IO(ErrorKind.INTERNAL, false),

  /** The write-ahead log is damaged before its end; file and offset are given. */
  LOG_CORRUPT(ErrorKind.CORRUPTION, false),

  /** A stored record failed its checksum. */
  DATA_CORRUPT(ErrorKind.CORRUPTION, false),

  /**
   * Attributes are encrypted, and this server has no key for them: see the setting
   * `encryptionKeys`.
   */
  ENCRYPTION_KEY_MISSING(ErrorKind.UNAVAILABLE, false),

  /** The keys of the namespace were destroyed, so its encrypted attributes are lost. */
  ENCRYPTION_KEY_DESTROYED(ErrorKind.NOT_FOUND, false),

  /** The data folder was written by a newer version. */
  FORMAT_UNKNOWN(ErrorKind.UNSUPPORTED, false),

  /** Another process has the data folder open. */
  DATA_LOCKED(ErrorKind.UNAVAILABLE, false),

  /** The store stopped after a fatal error and must be restarted. */
  STORE_FAILED(ErrorKind.UNAVAILABLE, false),

  /** The server is stopping; try another or later. */
  SHUTTING_DOWN(ErrorKind.UNAVAILABLE, true),

  /** A folder that has to be empty is not; nothing was written. */
  FOLDER_NOT_EMPTY(ErrorKind.INVALID, false),

  /** A part of a backup is not what was written: restore from another copy. */
  BACKUP_DAMAGED(ErrorKind.CORRUPTION, false),

  /** A configuration value is wrong; its source is named. */
  CONFIG_INVALID(ErrorKind.INVALID, false),

  /** Without certificates the server listens on loopback only; `themisdb secure` makes them. */
  UNSAFE_BIND(ErrorKind.DENIED, false),

  /** The server could not be reached or closed the connection. */
  CONNECTION_FAILED(ErrorKind.UNAVAILABLE, true),

  /**
   * Two nodes do not understand each other (version, cluster or damaged frames):
   * details.reason says which.
   */
  PROTOCOL_ERROR(ErrorKind.UNAVAILABLE, false),

  /** A defect in the server; the log holds the request id. */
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
