"""All ThemisDB errors: one class per error code, derived from the class for its kind."""

# Generated from packages/protocol/src/errors.ts by
# UPDATE_DOCS=1 npx vitest run tools/generate

from ._error import (
    ConflictError,
    CorruptionError,
    DeniedError,
    ExhaustedError,
    InternalError,
    InvalidError,
    NotFoundError,
    ThemisError,
    TimedOutError,
    UnavailableError,
    UnsupportedError,
)


class BadRequest(InvalidError):
    """The request is malformed. The message identifies the problem."""

    code = "BAD_REQUEST"


class BadJson(InvalidError):
    """The body is not valid JSON (RFC 8259). The error includes the position."""

    code = "BAD_JSON"


class BadUtf8(InvalidError):
    """The text is not well-formed UTF-8, or contains a lone surrogate."""

    code = "BAD_UTF8"


class NumberOutOfRange(InvalidError):
    """A number exceeds the range of a double, or an integer needs more than 64 bits and would
    lose digits. Send it as a string."""

    code = "NUMBER_OUT_OF_RANGE"


class DuplicateAttribute(InvalidError):
    """An object contains the same attribute twice."""

    code = "DUPLICATE_ATTRIBUTE"


class UnknownField(InvalidError):
    """The request contains a field that the route does not accept."""

    code = "UNKNOWN_FIELD"


class InvalidField(InvalidError):
    """A field has the wrong type, or its value is out of range."""

    code = "INVALID_FIELD"


class UnsupportedMediaType(InvalidError):
    """The route does not accept this content type."""

    code = "UNSUPPORTED_MEDIA_TYPE"


class NotAcceptable(InvalidError):
    """The route cannot produce any of the formats in the Accept header."""

    code = "NOT_ACCEPTABLE"


class BodyTooLarge(ExhaustedError):
    """The body exceeds the size limit."""

    code = "BODY_TOO_LARGE"


class LimitExceeded(InvalidError):
    """A document or request exceeds a limit. The message names the limit."""

    code = "LIMIT_EXCEEDED"


class RouteNotFound(NotFoundError):
    """No route matches the path."""

    code = "ROUTE_NOT_FOUND"


class MethodNotAllowed(InvalidError):
    """The route does not support this HTTP method."""

    code = "METHOD_NOT_ALLOWED"


class RequestTimeout(TimedOutError):
    """The request did not finish within its deadline."""

    code = "REQUEST_TIMEOUT"
    retryable = True


class RequestCancelled(ConflictError):
    """The client cancelled the request before it finished."""

    code = "REQUEST_CANCELLED"


class TooManyRequests(ExhaustedError):
    """The server is overloaded or a rate limit was reached. Retry after the given delay."""

    code = "TOO_MANY_REQUESTS"
    retryable = True


class HostNotAllowed(DeniedError):
    """The server does not allow the host name or origin of the request. See the settings `hosts`
    and `origins`."""

    code = "HOST_NOT_ALLOWED"


class Unauthenticated(DeniedError):
    """The request has no valid credentials. Log in again, or send a valid API key."""

    code = "UNAUTHENTICATED"


class PermissionDenied(DeniedError):
    """The caller lacks a required permission. The message names it."""

    code = "PERMISSION_DENIED"


class SignatureRequired(DeniedError):
    """A request that changes a secured cluster must be signed by an operator."""

    code = "SIGNATURE_REQUIRED"


class SignatureInvalid(DeniedError):
    """The signature does not match the request, has expired, or was made with an untrusted
    certificate."""

    code = "SIGNATURE_INVALID"


class CapabilityDenied(DeniedError):
    """The operator certificate lacks a required capability. The message names it."""

    code = "CAPABILITY_DENIED"


class RequestReplayed(ConflictError):
    """This signed request was already accepted and will not be executed again."""

    code = "REQUEST_REPLAYED"


class UserNotFound(NotFoundError):
    """The user or API key does not exist."""

    code = "USER_NOT_FOUND"


class UserExists(ConflictError):
    """A user with this name already exists."""

    code = "USER_EXISTS"


class RoleNotFound(NotFoundError):
    """The role does not exist."""

    code = "ROLE_NOT_FOUND"


class RoleInUse(ConflictError):
    """A role cannot be removed while it is granted to a user or an API key, nor a user who has
    objects or privileges in SQL."""

    code = "ROLE_IN_USE"


class RevocationIncomplete(ConflictError):
    """A revocation is committed, but a node that is cut off may still apply the old rights."""

    code = "REVOCATION_INCOMPLETE"


class LastAdmin(ConflictError):
    """The change would leave no user who can manage users. Create another administrator first."""

    code = "LAST_ADMIN"


class InvalidUrn(InvalidError):
    """The value is not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}."""

    code = "INVALID_URN"


class InvalidName(InvalidError):
    """A name does not follow the naming rules."""

    code = "INVALID_NAME"


class InvalidKey(InvalidError):
    """A _key must be a string of 1 to 254 bytes."""

    code = "INVALID_KEY"


class InvalidShardKey(InvalidError):
    """The value of a shard key must be a string or an integer of 1 to 128 bytes, and the _key
    must begin with that value."""

    code = "INVALID_SHARD_KEY"


class ModelMismatch(InvalidError):
    """The model in the URN differs from the model of the collection."""

    code = "MODEL_MISMATCH"


class NamespaceNotFound(NotFoundError):
    """The namespace does not exist."""

    code = "NAMESPACE_NOT_FOUND"


class NamespaceMismatch(DeniedError):
    """The entity is not in the namespace of the request."""

    code = "NAMESPACE_MISMATCH"


class CollectionNotFound(NotFoundError):
    """The collection does not exist in this namespace."""

    code = "COLLECTION_NOT_FOUND"


class InvalidDocument(InvalidError):
    """A document must be an object."""

    code = "INVALID_DOCUMENT"


class InvalidPoint(InvalidError):
    """A time series point needs a time in milliseconds, a finite numeric value, and tags that
    are strings, numbers or booleans."""

    code = "INVALID_POINT"


class PointTooOld(InvalidError):
    """The point is older than the retention period of the collection."""

    code = "POINT_TOO_OLD"


class CollectionExists(ConflictError):
    """A collection with this name already exists."""

    code = "COLLECTION_EXISTS"


class GraphNotFound(NotFoundError):
    """The named graph does not exist in this namespace."""

    code = "GRAPH_NOT_FOUND"


class GraphExists(ConflictError):
    """A graph with this name but a different definition already exists."""

    code = "GRAPH_EXISTS"


class InvalidGraph(InvalidError):
    """The graph definition is invalid. The message identifies the problem."""

    code = "INVALID_GRAPH"


class InvalidVector(InvalidError):
    """A vector must be an array of finite numbers whose length is the dimension of the index.
    With the cosine metric, a query vector must not be all zeros."""

    code = "INVALID_VECTOR"


class IndexLoading(UnavailableError):
    """A text or vector index is being built on this replica, because the replica is new or the
    index was damaged. A search waits for up to ten seconds. The details report the progress."""

    code = "INDEX_LOADING"
    retryable = True


class IndexMemoryExceeded(ExhaustedError):
    """The process has no memory left for the latest vectors of an index."""

    code = "INDEX_MEMORY_EXCEEDED"


class IndexNotFound(NotFoundError):
    """The index does not exist."""

    code = "INDEX_NOT_FOUND"


class IndexExists(ConflictError):
    """An index with this name but a different definition already exists."""

    code = "INDEX_EXISTS"


class InvalidIndex(InvalidError):
    """The index definition is invalid, or the index type is not supported."""

    code = "INVALID_INDEX"


class AnalyzerNotFound(NotFoundError):
    """The named analyzer does not exist in this namespace."""

    code = "ANALYZER_NOT_FOUND"


class AnalyzerExists(ConflictError):
    """An analyzer with this name but a different definition already exists."""

    code = "ANALYZER_EXISTS"


class InvalidAnalyzer(InvalidError):
    """The text analyzer is unknown, or its definition is invalid. The message lists the
    available analyzers."""

    code = "INVALID_ANALYZER"


class EntityNotFound(NotFoundError):
    """No entity has this key."""

    code = "ENTITY_NOT_FOUND"


class KeyExists(ConflictError):
    """An entity with this _key already exists."""

    code = "KEY_EXISTS"


class UniqueViolation(ConflictError):
    """Another entity has the same value in a unique index."""

    code = "UNIQUE_VIOLATION"


class PreconditionFailed(ConflictError):
    """The current version of the entity does not satisfy If-Match, If-None-Match or _rev."""

    code = "PRECONDITION_FAILED"


class ImmutableAttribute(InvalidError):
    """A system attribute (_key, _id, _rev, _urn) or a shard key cannot be changed."""

    code = "IMMUTABLE_ATTRIBUTE"


class InvalidEdge(InvalidError):
    """An edge needs _from and _to of the form collection/key, and both collections must be
    allowed by its named graph."""

    code = "INVALID_EDGE"


class SchemaViolation(InvalidError):
    """The document does not conform to the schema of its collection."""

    code = "SCHEMA_VIOLATION"


class InvalidSchema(InvalidError):
    """The schema is invalid or uses an unsupported keyword."""

    code = "INVALID_SCHEMA"


class CollectionInUse(ConflictError):
    """A collection cannot be dropped, renamed or truncated while another object of SQL, such as
    a view or a trigger, depends on it."""

    code = "COLLECTION_IN_USE"


class ForeignKeyViolation(ConflictError):
    """A foreign key refers to a row that does not exist, or the removed data is still
    referenced."""

    code = "FOREIGN_KEY_VIOLATION"


class WriteConflict(ConflictError):
    """A concurrent transaction changed data that this transaction read or wrote. Retry the
    transaction."""

    code = "WRITE_CONFLICT"
    retryable = True


class TransactionNotFound(NotFoundError):
    """The transaction has ended, has expired or never existed."""

    code = "TRANSACTION_NOT_FOUND"


class TransactionEnded(ConflictError):
    """The transaction was already committed or rolled back."""

    code = "TRANSACTION_ENDED"


class TransactionLost(ConflictError):
    """The node that held the transaction failed or lost its leadership. No changes were
    committed. Retry the transaction."""

    code = "TRANSACTION_LOST"
    retryable = True


class TransactionTooLarge(ExhaustedError):
    """The writes of the transaction exceed the limit. Split it into smaller transactions."""

    code = "TRANSACTION_TOO_LARGE"


class IdempotencyMismatch(ConflictError):
    """The idempotency key was already used with a different request."""

    code = "IDEMPOTENCY_MISMATCH"


class IdempotencyShardDown(ConflictError):
    """The shard that would store the idempotency record has no leader, and the request was not
    started. Append `@` and `details.ring_token` to the key, and send the request again. Only
    a request with `X-Themis-First-Attempt` gets this error, and the SDKs handle it."""

    code = "IDEMPOTENCY_SHARD_DOWN"


class SnapshotTooOld(InvalidError):
    """The read timestamp is older than the retained history."""

    code = "SNAPSHOT_TOO_OLD"


class SnapshotInFuture(InvalidError):
    """The read timestamp is in the future."""

    code = "SNAPSHOT_IN_FUTURE"


class ChangesTrimmed(NotFoundError):
    """The changes after this resume token are no longer retained. Reload the data and start a
    new feed."""

    code = "CHANGES_TRIMMED"


class NotLeader(UnavailableError):
    """This node is not the leader of the shard, and the write was not applied. Retry, or send
    the request to the leader named in the error."""

    code = "NOT_LEADER"
    retryable = True


class NoLeader(UnavailableError):
    """The leader of the shard could not be reached in time. The request had no effect and can be
    retried."""

    code = "NO_LEADER"
    retryable = True


class IssuerUnavailable(UnavailableError):
    """The server cannot fetch the keys of the OIDC issuer, so it cannot tell whether the token
    is valid."""

    code = "ISSUER_UNAVAILABLE"
    retryable = True


class MetadataUnavailable(UnavailableError):
    """The metadata store failed or timed out. Data is still served, but the topology cannot be
    changed."""

    code = "METADATA_UNAVAILABLE"
    retryable = True


class MemberChangeRefused(ConflictError):
    """The membership change would leave too few replicas or names an unknown replica, or another
    change is in progress."""

    code = "MEMBER_CHANGE_REFUSED"


class MoveRefused(ConflictError):
    """The token ranges cannot be moved: a shard is unknown, another move is in progress, or a
    node is full or unreachable."""

    code = "MOVE_REFUSED"


class ReadOnly(ConflictError):
    """The cluster is a standby, or a primary that has handed over to its standby. Write to the
    primary."""

    code = "READ_ONLY"


class JobNotFound(NotFoundError):
    """No job has this name or number. Only the last twenty jobs of each type are kept."""

    code = "JOB_NOT_FOUND"


class MetadataMismatch(ConflictError):
    """The metadata store was emptied or rolled back, or belongs to another cluster. Data is
    still served, but the cluster cannot be changed."""

    code = "METADATA_MISMATCH"


class ReplicaDataLost(CorruptionError):
    """The node lost its data or was started with a different disk. Remove it from the cluster
    and add it again."""

    code = "REPLICA_DATA_LOST"


class SnapshotGone(UnavailableError):
    """The snapshot that a replica requested is no longer available. The replica requests a new
    one."""

    code = "SNAPSHOT_GONE"
    retryable = True


class UnknownOutcome(UnavailableError):
    """The write may or may not have been committed. Check the data before retrying, or use an
    idempotency key."""

    code = "UNKNOWN_OUTCOME"


class AqlParse(InvalidError):
    """The query has a syntax error. The error includes the position."""

    code = "AQL_PARSE"


class AqlEmpty(InvalidError):
    """The query is empty."""

    code = "AQL_EMPTY"


class AqlTooDeep(InvalidError):
    """The query is too long or too deeply nested."""

    code = "AQL_TOO_DEEP"


class AqlNumberOutOfRange(InvalidError):
    """A number in the query, or a computed result, is out of range."""

    code = "AQL_NUMBER_OUT_OF_RANGE"


class UnknownColumn(InvalidError):
    """A query, an index or a schema change names a column that the relational collection lacks."""

    code = "UNKNOWN_COLUMN"


class AqlUnknownVariable(InvalidError):
    """A name is neither a variable in scope nor a collection."""

    code = "AQL_UNKNOWN_VARIABLE"


class AqlVariableRedeclared(InvalidError):
    """A variable with this name is already in scope."""

    code = "AQL_VARIABLE_REDECLARED"


class AqlCollectionInExpression(InvalidError):
    """A collection is used where a value is expected."""

    code = "AQL_COLLECTION_IN_EXPRESSION"


class AqlArrayExpected(InvalidError):
    """FOR expects a collection or an array, or a function expects an array."""

    code = "AQL_ARRAY_EXPECTED"


class AqlUnknownFunction(InvalidError):
    """The function does not exist."""

    code = "AQL_UNKNOWN_FUNCTION"


class AqlFunctionArguments(InvalidError):
    """A function was called with the wrong number of arguments."""

    code = "AQL_FUNCTION_ARGUMENTS"


class AqlInvalidAggregate(InvalidError):
    """An AGGREGATE expression is not a call of an aggregate function."""

    code = "AQL_INVALID_AGGREGATE"


class AqlBindMissing(InvalidError):
    """A bind parameter of the query has no value."""

    code = "AQL_BIND_MISSING"


class AqlBindUnused(InvalidError):
    """A value was supplied for a bind parameter that the query does not use."""

    code = "AQL_BIND_UNUSED"


class AqlBindType(InvalidError):
    """The value of a bind parameter has the wrong type."""

    code = "AQL_BIND_TYPE"


class AqlInvalidArgument(InvalidError):
    """A clause, option or function received an invalid value."""

    code = "AQL_INVALID_ARGUMENT"


class AqlInvalidOption(InvalidError):
    """An option of a clause is unknown or has the wrong type."""

    code = "AQL_INVALID_OPTION"


class AqlAccessAfterModification(InvalidError):
    """The query reads a collection after modifying it. Split it into separate queries."""

    code = "AQL_ACCESS_AFTER_MODIFICATION"


class AqlCollectionType(InvalidError):
    """The collection has the wrong type for this operation."""

    code = "AQL_COLLECTION_TYPE"


class AqlIndexHint(InvalidError):
    """The index that a hint forces cannot be used for this query."""

    code = "AQL_INDEX_HINT"


class AqlWarning(InvalidError):
    """A warning was raised while failOnWarning is set."""

    code = "AQL_WARNING"


class AqlInvalidRegex(InvalidError):
    """The regular expression is malformed or uses an unsupported construct."""

    code = "AQL_INVALID_REGEX"


class AqlDivisionByZero(InvalidError):
    """Division by zero."""

    code = "AQL_DIVISION_BY_ZERO"


class AqlInvalidArgumentType(InvalidError):
    """A function argument has an invalid type or value."""

    code = "AQL_INVALID_ARGUMENT_TYPE"


class AqlInvalidArithmetic(InvalidError):
    """An arithmetic operation encountered a value that is not a number."""

    code = "AQL_INVALID_ARITHMETIC"


class AqlInvalidDate(InvalidError):
    """A date must be an ISO 8601 string or a number of milliseconds, in the years 0000 to 9999."""

    code = "AQL_INVALID_DATE"


class AqlAmbiguousType(InvalidError):
    """A value may come from a decimal or timestamp column, and the query does not say how to
    treat it."""

    code = "AQL_AMBIGUOUS_TYPE"


class AqlUserWarning(InvalidError):
    """The condition of a WARN() call was false."""

    code = "AQL_USER_WARNING"


class AqlFail(InvalidError):
    """The query called FAIL(), or the condition of an ASSERT() call was false."""

    code = "AQL_FAIL"


class SqlInvalidStatement(InvalidError):
    """An SQL statement has a syntax error, a type error or an unknown name. details.sqlstate has
    the PostgreSQL error code."""

    code = "SQL_INVALID_STATEMENT"


class SqlInvalidData(InvalidError):
    """An SQL statement met a value that it cannot process, as in a division by zero.
    details.sqlstate has the PostgreSQL error code."""

    code = "SQL_INVALID_DATA"


class SqlConstraintViolation(ConflictError):
    """An SQL statement would violate a constraint. details.sqlstate has the PostgreSQL error
    code."""

    code = "SQL_CONSTRAINT_VIOLATION"


class SqlInvalidState(ConflictError):
    """An SQL statement is not allowed in the current state of its transaction or of an object.
    details.sqlstate has the PostgreSQL error code."""

    code = "SQL_INVALID_STATE"


class NotImplemented(UnsupportedError):
    """This version does not support the requested feature."""

    code = "NOT_IMPLEMENTED"


class QueryTimeout(TimedOutError):
    """The query ran longer than maxRuntime, or than the setting limits.requestTimeoutMs."""

    code = "QUERY_TIMEOUT"


class GraphqlInvalid(InvalidError):
    """A GraphQL request has a syntax error, or does not fit the schema."""

    code = "GRAPHQL_INVALID"


class InvalidLiveQuery(InvalidError):
    """A live query writes, or calls a function that depends on time or chance."""

    code = "INVALID_LIVE_QUERY"


class QueryMemory(ExhaustedError):
    """The query needed more memory than memoryLimit, or more temporary files than
    query.spillBytesMax."""

    code = "QUERY_MEMORY"


class QueryRows(ExhaustedError):
    """The query produced more rows than maxRows."""

    code = "QUERY_ROWS"


class QueryIncomplete(ConflictError):
    """An SQL script, a procedure or a query with commitEvery stopped after a part of its work
    may have been committed."""

    code = "QUERY_INCOMPLETE"


class QueryKilled(ConflictError):
    """The query was killed."""

    code = "QUERY_KILLED"


class QueryNotFound(NotFoundError):
    """No running query or SQL session has this id."""

    code = "QUERY_NOT_FOUND"


class CursorNotFound(NotFoundError):
    """The cursor is exhausted, has expired or never existed."""

    code = "CURSOR_NOT_FOUND"


class CursorLost(ConflictError):
    """The node that held the cursor failed or was restarted. Run the query again."""

    code = "CURSOR_LOST"
    retryable = True


class CursorBusy(ConflictError):
    """Another request is reading this cursor."""

    code = "CURSOR_BUSY"
    retryable = True


class FileNotFound(NotFoundError):
    """The file does not exist."""

    code = "FILE_NOT_FOUND"


class DiskFull(ExhaustedError):
    """The disk is full. Writes that add data are rejected, but reads, backups and drops still
    work."""

    code = "DISK_FULL"
    retryable = True


class DiskIo(InternalError):
    """The operating system reported an input/output error."""

    code = "DISK_IO"


class LogCorrupt(CorruptionError):
    """The write-ahead log is corrupt before its last record. The error includes the file and
    offset."""

    code = "LOG_CORRUPT"


class DataCorrupt(CorruptionError):
    """Stored data failed its checksum, or its file is missing. Run themisdb doctor."""

    code = "DATA_CORRUPT"


class EncryptionKeyMissing(UnavailableError):
    """This server does not have the key for the encrypted attributes. See the setting
    `encryptionKeys`."""

    code = "ENCRYPTION_KEY_MISSING"


class EncryptionKeyDestroyed(NotFoundError):
    """The keys of the namespace were destroyed, so its encrypted attributes can no longer be
    decrypted."""

    code = "ENCRYPTION_KEY_DESTROYED"


class FormatUnknown(UnsupportedError):
    """The data folder has a format that this version cannot read. The message explains how to
    proceed."""

    code = "FORMAT_UNKNOWN"


class UpgradeRefused(ConflictError):
    """The upgrade cannot be finalized yet, because a node is down, is joining, or still runs the
    previous release."""

    code = "UPGRADE_REFUSED"


class DataLocked(UnavailableError):
    """Another process has the data folder open."""

    code = "DATA_LOCKED"


class StoreFailed(UnavailableError):
    """The store stopped after a fatal error and must be restarted."""

    code = "STORE_FAILED"


class ShuttingDown(UnavailableError):
    """The server is shutting down. Retry later or on another node."""

    code = "SHUTTING_DOWN"
    retryable = True


class RestoreIncomplete(InvalidError):
    """A restore into the data folder did not finish. Delete the folder and restore again."""

    code = "RESTORE_INCOMPLETE"


class FolderNotEmpty(InvalidError):
    """The target folder must be empty. Nothing was written."""

    code = "FOLDER_NOT_EMPTY"


class BackupCorrupt(CorruptionError):
    """Part of the backup is corrupt. Restore from another copy."""

    code = "BACKUP_CORRUPT"


class BackupNotFound(NotFoundError):
    """The backup target has no backup, or none from before the requested time."""

    code = "BACKUP_NOT_FOUND"


class BackupKeyMismatch(InvalidError):
    """The passphrase of a backup is wrong or missing, or one was given for a backup that is not
    encrypted."""

    code = "BACKUP_KEY_MISMATCH"


class BackupTargetFailed(UnavailableError):
    """The folder or S3 bucket for backups cannot be used. details.reason is denied, full,
    unavailable or invalid."""

    code = "BACKUP_TARGET_FAILED"


class ConfigInvalid(InvalidError):
    """A setting has an invalid value. The message says where it was set."""

    code = "CONFIG_INVALID"


class UnsafeBind(DeniedError):
    """Without certificates, the server listens only on loopback addresses. Create certificates
    with `themisdb secure`."""

    code = "UNSAFE_BIND"


class ConnectionFailed(UnavailableError):
    """The server could not be reached or closed the connection."""

    code = "CONNECTION_FAILED"
    retryable = True


class ProtocolError(UnavailableError):
    """Two nodes cannot communicate because of incompatible versions, different clusters or
    corrupt frames. See details.reason."""

    code = "PROTOCOL_ERROR"


class Internal(InternalError):
    """The request hit a bug in the server. Search the server log for the request id."""

    code = "INTERNAL"


_classes: tuple[type[ThemisError], ...] = (
    BadRequest,
    BadJson,
    BadUtf8,
    NumberOutOfRange,
    DuplicateAttribute,
    UnknownField,
    InvalidField,
    UnsupportedMediaType,
    NotAcceptable,
    BodyTooLarge,
    LimitExceeded,
    RouteNotFound,
    MethodNotAllowed,
    RequestTimeout,
    RequestCancelled,
    TooManyRequests,
    HostNotAllowed,
    Unauthenticated,
    PermissionDenied,
    SignatureRequired,
    SignatureInvalid,
    CapabilityDenied,
    RequestReplayed,
    UserNotFound,
    UserExists,
    RoleNotFound,
    RoleInUse,
    RevocationIncomplete,
    LastAdmin,
    InvalidUrn,
    InvalidName,
    InvalidKey,
    InvalidShardKey,
    ModelMismatch,
    NamespaceNotFound,
    NamespaceMismatch,
    CollectionNotFound,
    InvalidDocument,
    InvalidPoint,
    PointTooOld,
    CollectionExists,
    GraphNotFound,
    GraphExists,
    InvalidGraph,
    InvalidVector,
    IndexLoading,
    IndexMemoryExceeded,
    IndexNotFound,
    IndexExists,
    InvalidIndex,
    AnalyzerNotFound,
    AnalyzerExists,
    InvalidAnalyzer,
    EntityNotFound,
    KeyExists,
    UniqueViolation,
    PreconditionFailed,
    ImmutableAttribute,
    InvalidEdge,
    SchemaViolation,
    InvalidSchema,
    CollectionInUse,
    ForeignKeyViolation,
    WriteConflict,
    TransactionNotFound,
    TransactionEnded,
    TransactionLost,
    TransactionTooLarge,
    IdempotencyMismatch,
    IdempotencyShardDown,
    SnapshotTooOld,
    SnapshotInFuture,
    ChangesTrimmed,
    NotLeader,
    NoLeader,
    IssuerUnavailable,
    MetadataUnavailable,
    MemberChangeRefused,
    MoveRefused,
    ReadOnly,
    JobNotFound,
    MetadataMismatch,
    ReplicaDataLost,
    SnapshotGone,
    UnknownOutcome,
    AqlParse,
    AqlEmpty,
    AqlTooDeep,
    AqlNumberOutOfRange,
    UnknownColumn,
    AqlUnknownVariable,
    AqlVariableRedeclared,
    AqlCollectionInExpression,
    AqlArrayExpected,
    AqlUnknownFunction,
    AqlFunctionArguments,
    AqlInvalidAggregate,
    AqlBindMissing,
    AqlBindUnused,
    AqlBindType,
    AqlInvalidArgument,
    AqlInvalidOption,
    AqlAccessAfterModification,
    AqlCollectionType,
    AqlIndexHint,
    AqlWarning,
    AqlInvalidRegex,
    AqlDivisionByZero,
    AqlInvalidArgumentType,
    AqlInvalidArithmetic,
    AqlInvalidDate,
    AqlAmbiguousType,
    AqlUserWarning,
    AqlFail,
    SqlInvalidStatement,
    SqlInvalidData,
    SqlConstraintViolation,
    SqlInvalidState,
    NotImplemented,
    QueryTimeout,
    GraphqlInvalid,
    InvalidLiveQuery,
    QueryMemory,
    QueryRows,
    QueryIncomplete,
    QueryKilled,
    QueryNotFound,
    CursorNotFound,
    CursorLost,
    CursorBusy,
    FileNotFound,
    DiskFull,
    DiskIo,
    LogCorrupt,
    DataCorrupt,
    EncryptionKeyMissing,
    EncryptionKeyDestroyed,
    FormatUnknown,
    UpgradeRefused,
    DataLocked,
    StoreFailed,
    ShuttingDown,
    RestoreIncomplete,
    FolderNotEmpty,
    BackupCorrupt,
    BackupNotFound,
    BackupKeyMismatch,
    BackupTargetFailed,
    ConfigInvalid,
    UnsafeBind,
    ConnectionFailed,
    ProtocolError,
    Internal,
)

__all__ = [
    "AnalyzerExists",
    "AnalyzerNotFound",
    "AqlAccessAfterModification",
    "AqlAmbiguousType",
    "AqlArrayExpected",
    "AqlBindMissing",
    "AqlBindType",
    "AqlBindUnused",
    "AqlCollectionInExpression",
    "AqlCollectionType",
    "AqlDivisionByZero",
    "AqlEmpty",
    "AqlFail",
    "AqlFunctionArguments",
    "AqlIndexHint",
    "AqlInvalidAggregate",
    "AqlInvalidArgument",
    "AqlInvalidArgumentType",
    "AqlInvalidArithmetic",
    "AqlInvalidDate",
    "AqlInvalidOption",
    "AqlInvalidRegex",
    "AqlNumberOutOfRange",
    "AqlParse",
    "AqlTooDeep",
    "AqlUnknownFunction",
    "AqlUnknownVariable",
    "AqlUserWarning",
    "AqlVariableRedeclared",
    "AqlWarning",
    "BackupCorrupt",
    "BackupKeyMismatch",
    "BackupNotFound",
    "BackupTargetFailed",
    "BadJson",
    "BadRequest",
    "BadUtf8",
    "BodyTooLarge",
    "CapabilityDenied",
    "ChangesTrimmed",
    "CollectionExists",
    "CollectionInUse",
    "CollectionNotFound",
    "ConfigInvalid",
    "ConflictError",
    "ConnectionFailed",
    "CorruptionError",
    "CursorBusy",
    "CursorLost",
    "CursorNotFound",
    "DataCorrupt",
    "DataLocked",
    "DeniedError",
    "DiskFull",
    "DiskIo",
    "DuplicateAttribute",
    "EncryptionKeyDestroyed",
    "EncryptionKeyMissing",
    "EntityNotFound",
    "ExhaustedError",
    "FileNotFound",
    "FolderNotEmpty",
    "ForeignKeyViolation",
    "FormatUnknown",
    "GraphExists",
    "GraphNotFound",
    "GraphqlInvalid",
    "HostNotAllowed",
    "IdempotencyMismatch",
    "IdempotencyShardDown",
    "ImmutableAttribute",
    "IndexExists",
    "IndexLoading",
    "IndexMemoryExceeded",
    "IndexNotFound",
    "Internal",
    "InternalError",
    "InvalidAnalyzer",
    "InvalidDocument",
    "InvalidEdge",
    "InvalidError",
    "InvalidField",
    "InvalidGraph",
    "InvalidIndex",
    "InvalidKey",
    "InvalidLiveQuery",
    "InvalidName",
    "InvalidPoint",
    "InvalidSchema",
    "InvalidShardKey",
    "InvalidUrn",
    "InvalidVector",
    "IssuerUnavailable",
    "JobNotFound",
    "KeyExists",
    "LastAdmin",
    "LimitExceeded",
    "LogCorrupt",
    "MemberChangeRefused",
    "MetadataMismatch",
    "MetadataUnavailable",
    "MethodNotAllowed",
    "ModelMismatch",
    "MoveRefused",
    "NamespaceMismatch",
    "NamespaceNotFound",
    "NoLeader",
    "NotAcceptable",
    "NotFoundError",
    "NotImplemented",
    "NotLeader",
    "NumberOutOfRange",
    "PermissionDenied",
    "PointTooOld",
    "PreconditionFailed",
    "ProtocolError",
    "QueryIncomplete",
    "QueryKilled",
    "QueryMemory",
    "QueryNotFound",
    "QueryRows",
    "QueryTimeout",
    "ReadOnly",
    "ReplicaDataLost",
    "RequestCancelled",
    "RequestReplayed",
    "RequestTimeout",
    "RestoreIncomplete",
    "RevocationIncomplete",
    "RoleInUse",
    "RoleNotFound",
    "RouteNotFound",
    "SchemaViolation",
    "ShuttingDown",
    "SignatureInvalid",
    "SignatureRequired",
    "SnapshotGone",
    "SnapshotInFuture",
    "SnapshotTooOld",
    "SqlConstraintViolation",
    "SqlInvalidData",
    "SqlInvalidState",
    "SqlInvalidStatement",
    "StoreFailed",
    "ThemisError",
    "TimedOutError",
    "TooManyRequests",
    "TransactionEnded",
    "TransactionLost",
    "TransactionNotFound",
    "TransactionTooLarge",
    "Unauthenticated",
    "UnavailableError",
    "UniqueViolation",
    "UnknownColumn",
    "UnknownField",
    "UnknownOutcome",
    "UnsafeBind",
    "UnsupportedError",
    "UnsupportedMediaType",
    "UpgradeRefused",
    "UserExists",
    "UserNotFound",
    "WriteConflict",
]

error_classes: dict[str, type[ThemisError]] = {each.code: each for each in _classes}
